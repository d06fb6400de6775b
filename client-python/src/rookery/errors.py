"""The exceptions of this package."""

from collections.abc import Mapping


class Refusal(Exception):
    """The server has refused a request, or has not responded before the deadline.

    Attributes:
        code: The server's error code, such as `not_found`. After `unreachable` and `unknown`, the request may have had its effect.
        status: The HTTP status, or 0 without a response.
        retry_after: The seconds that the server has asked to wait.
        fields: What is wrong with each invalid field of the request.
    """

    def __init__(
        self, code: str, detail: str, status: int = 0, retry_after: float | None = None, fields: Mapping[str, str] | None = None
    ) -> None:
        # Task queues pickle exceptions, which passes these arguments to the constructor again.
        super().__init__(code, detail)
        self.code = code
        self.detail = detail
        self.status = status
        self.retry_after = retry_after
        self.fields = dict(fields or {})

    def __str__(self) -> str:
        return "; ".join([f"{self.code}: {self.detail}", *(f"{field}: {message}" for field, message in self.fields.items())])

    @property
    def is_transient(self) -> bool:
        """Whether the same request may succeed later."""
        return self.code == "unreachable" or self.status in (408, 429) or (self.status >= 500 and self.status != 501)


class InvalidSignature(Exception):
    """A request to a webhook's receiver is not from the server, was changed, or is too old."""


class Stopped(Exception):
    """The caller of `listen` has set `stop`. Never leaves this package."""


class Abandoned(Exception):
    """Ends an assistant's message as `interrupted`, without another attempt. Never leaves this package.

    If it has a cause, that is logged, and the message ends with the failure text.
    """
