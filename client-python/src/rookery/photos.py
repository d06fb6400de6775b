"""Recognises the photos from which the server does not remove the location. Their first bytes decide."""

import re

# TIFF, the raw formats of cameras, and JPEG XL.
UNCLEANED = re.compile(
    rb".{4}(ftypcrx |JXL )|II[*+U]\0|MM\0[*+]|IIR[OS]|FUJIFILMCCD",
    re.DOTALL,
)
# JPEG, PNG, GIF and WebP, which the server cleans up to `PICTURE_BYTES`.
PICTURES = re.compile(rb"\xff\xd8\xff|\x89PNG|GIF8|RIFF.{4}WEBP", re.DOTALL)
PICTURE_BYTES = 32 * 1024 * 1024


def may_have_location(content: bytes) -> bool:
    return bool(UNCLEANED.match(content) or (len(content) > PICTURE_BYTES and PICTURES.match(content)))
