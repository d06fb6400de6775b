//! Declares a route: its handler, who may use it, and the scopes that a bot needs for it. `RouteSet::add` is the only way to add a
//! route, so none lacks an access rule. A test calls every route as every kind of user.

use actors::session::Refusal;
use axum::{extract::Request, handler::Handler, response::Response};
use futures_util::future::BoxFuture;
use http::Method;
use operations::credentials::Rights;
use protocol::{
    ErrorCode, UserId,
    moderation::{Permitted, RoomPermissions},
};
use store::rules::programs::{
    backends::{BackendId, KeyScope},
    bots::Scope,
};
use utoipa_axum::router::{OpenApiRouter, UtoipaMethodRouter};

/// Who may use a route. From [`Permission::See`] on, each one includes fewer users than the one before.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Permission {
    /// Everybody, signed in or not.
    Anyone,
    /// Clients with a refresh token, a password or a secret address, and new users: the handler checks.
    Proof,
    /// Every signed-in user.
    SignedIn,
    /// Administrators of the server, and the accounts in `admin.accounts`.
    LimitedAdministrator,
    /// Administrators of the server.
    Administrator,
    /// A backend whose API key has this scope.
    Backend(KeyScope),
    /// Invited users; in a public room everybody who is not banned.
    Enter,
    /// Everybody who is not banned from the room. Without a membership it does nothing.
    Leave,
    /// Members and invited users; in a public room everybody who is not banned.
    See,
    /// Members; in a public room everybody who is not banned.
    Read,
    /// Members.
    Member,
    /// Members who are not muted.
    Send,
    /// Who has created it. For others it does not exist.
    Own(Owned),
    /// Administrators of the room.
    Admin,
    /// Owners of the room.
    Owner,
    /// Owners of the room, and members who are staff of its backend.
    OwnerOrStaff,
    /// Members who are staff of the room's backend.
    Staff,
}

/// What the path of a route with [`Permission::Own`] names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Owned {
    /// A `{bot}` that the caller manages.
    Bot,
    /// A user's `{bot}` that the caller manages, and a `{room}` that the caller may read.
    BotInRoom,
    /// An `{upload}` of the caller.
    Upload,
    /// The caller's `{run}` of a command, while they are a member of its `{room}`.
    CommandRun,
    /// A room that the caller may see, by the `{id}` that their backend has given it.
    ExternalRoom,
}

/// Which restricted users may use a route.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Restricted {
    /// None.
    Refused,
    /// Guests, who have accounts of their own.
    Guests,
    /// Also the users of backends.
    All,
}

/// The access rule of a route.
#[derive(Debug, Clone, Copy)]
pub struct Access {
    /// Who may use the route. The guard enforces it.
    pub permission: Permission,
    /// Under `/v1/rooms/{room}`, the guard also refuses them other rooms than their own. Elsewhere the handler keeps strangers from them.
    pub restricted: Restricted,
    /// The scopes that a bot's token needs; `None` if the route is for people only.
    scopes: Option<&'static [Scope]>,
    /// What a backend's key needs besides the scope in [`Permission::Backend`].
    pub second_scope: Option<KeyScope>,
    /// See [`Self::or_members`].
    pub(crate) room_permission: Option<fn(RoomPermissions) -> Permitted>,
    in_all_rooms: bool,
    skips_queue: bool,
    pub(crate) is_deferred: bool,
    pub(crate) is_transfer: bool,
    pub(crate) is_compressed: bool,
}

impl Access {
    /// A route for people only. Restricted users may do what any member of a room may, and nothing else.
    pub(crate) const fn of(permission: Permission) -> Self {
        use Permission::{Enter, Leave, Member, Read, See, Send};
        let is_for_members = matches!(permission, Enter | Leave | See | Read | Member | Send);
        let restricted = if is_for_members { Restricted::All } else { Restricted::Refused };
        Self {
            permission,
            restricted,
            scopes: None,
            second_scope: None,
            room_permission: None,
            in_all_rooms: false,
            skips_queue: false,
            is_deferred: false,
            is_transfer: false,
            is_compressed: false,
        }
    }

    /// Also admits bots whose token has these scopes. A token that is limited to one room is refused for other rooms under
    /// `/v1/rooms/{room}`; elsewhere the handler must keep to the token's room.
    pub(crate) const fn for_bots(self, scopes: &'static [Scope]) -> Self {
        Self { scopes: Some(scopes), ..self }
    }

    /// A backend's key needs this scope, too.
    pub(crate) const fn and_scope(self, scope: KeyScope) -> Self {
        Self { second_scope: Some(scope), ..self }
    }

    /// With [`Permission::Admin`]: also admits members, if this permission of the room includes them.
    pub(crate) const fn or_members(self, permission: fn(RoomPermissions) -> Permitted) -> Self {
        Self { room_permission: Some(permission), ..self }
    }

    /// Also admits all restricted users.
    pub(crate) const fn for_restricted(self) -> Self {
        Self { restricted: Restricted::All, ..self }
    }

    /// Also admits guests.
    pub(crate) const fn for_guests(self) -> Self {
        Self { restricted: Restricted::Guests, ..self }
    }

    /// The route can reach any room of the account, so it refuses tokens that are limited to one room.
    pub(crate) const fn in_all_rooms(self) -> Self {
        Self { in_all_rooms: true, ..self }
    }

    /// The operation makes the final check, so the handler receives only a [`DeferredRoom`](operations::room_access::DeferredRoom).
    pub(crate) const fn deferred(self) -> Self {
        Self { is_deferred: true, ..self }
    }

    /// Large responses are compressed. Never for a response with a secret, which its compressed length could reveal.
    pub(crate) const fn compressed(self) -> Self {
        Self { is_compressed: true, ..self }
    }

    /// The route skips the queue of `GET` requests: it waits for something other than the database, or must respond during an overload.
    pub(crate) const fn unqueued(self) -> Self {
        Self { skips_queue: true, ..self }
    }

    /// The route moves files, so each part of the body has a deadline instead of the whole request.
    pub(crate) const fn transfer(self) -> Self {
        Self { is_transfer: true, ..self }
    }
}

/// One route.
#[derive(Debug, Clone)]
pub struct Route {
    /// The HTTP method.
    pub method: Method,
    /// The path, with parameters in braces.
    pub path: String,
    /// Who may use it.
    pub access: Access,
    /// Whether it takes a body.
    pub(crate) has_body: bool,
}

impl Route {
    /// Whether a request waits in the queue of `GET` requests. Other methods skip it, because a client that sends its body
    /// slowly would block a place.
    pub(crate) fn is_queued(&self) -> bool {
        self.method == Method::GET && !self.access.is_transfer && !self.access.skips_queue
    }

    /// Checks a bot's request for `path`, which has matched this route.
    pub(crate) fn admit_bot(&self, rights: Rights, path: &str) -> Result<(), Refusal> {
        let scopes =
            self.access.scopes.ok_or_else(|| Refusal::new(ErrorCode::Forbidden, "bots can't do this"))?;
        scopes.iter().try_for_each(|scope| rights.require(*scope))?;
        if self.access.in_all_rooms {
            rights.require_room(None)
        } else if let Some(room) = self.room_in(path) {
            rights.require_room(room.parse().ok())
        } else {
            Ok(())
        }
    }

    /// Checks that a restricted user may use this route.
    pub(crate) fn admit_restricted(&self, user: UserId) -> Result<(), Refusal> {
        match (self.access.restricted, BackendId::of_user(user)) {
            (Restricted::All, _) | (Restricted::Guests, None) => Ok(()),
            (_, None) => Err(Refusal::new(ErrorCode::Forbidden, "guests can't do this")),
            (_, Some(_)) => Err(Refusal::new(ErrorCode::Forbidden, "the users of a backend can't do this")),
        }
    }

    /// The part of `path` that names the room, if this route is one of a room.
    pub(crate) fn room_in<'a>(&self, path: &'a str) -> Option<&'a str> {
        path.split('/').nth(3).filter(|_| self.path.starts_with("/v1/rooms/{room}"))
    }
}

/// Finds the route that a request has matched. `HEAD` falls back to `GET`.
pub(crate) fn find<'a>(routes: &'a [Route], method: &Method, path: &str) -> Option<&'a Route> {
    let with = |method: &Method| routes.iter().find(|route| route.method == *method && route.path == path);
    with(method).or_else(|| with(&Method::GET).filter(|_| method == Method::HEAD))
}

/// Declares a handler for [`RouteSet::add`].
macro_rules! route {
    ($handler:ident) => {{
        let $handler = $crate::routes::ErasedHandler(|request, state| {
            axum::handler::Handler::call($handler, request, state)
        });
        utoipa_axum::routes!($handler)
    }};
}
pub(crate) use route;

/// A handler without its own type. With that type, the compiler would prove for each of axum's wrappers again that the handler's future
/// is `Send`, which took a third of this crate's build time.
pub(crate) struct ErasedHandler<S>(pub(crate) fn(Request, S) -> BoxFuture<'static, Response>);

impl<S> Clone for ErasedHandler<S> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<S> Copy for ErasedHandler<S> {}

impl<S: 'static> Handler<(), S> for ErasedHandler<S> {
    type Future = BoxFuture<'static, Response>;

    fn call(self, request: Request, state: S) -> Self::Future {
        self.0(request, state)
    }
}

/// Handlers with their access rules. `S` is the state of the handlers.
pub(crate) struct RouteSet<S> {
    pub(crate) router: OpenApiRouter<S>,
    pub(crate) routes: Vec<Route>,
}

impl<S: Clone + Send + Sync + 'static> Default for RouteSet<S> {
    fn default() -> Self {
        Self { router: OpenApiRouter::new(), routes: Vec::new() }
    }
}

impl<S: Clone + Send + Sync + 'static> RouteSet<S> {
    /// Adds a handler, as in `add(route!(handler), …)`. Its method and path are those of its `#[utoipa::path]`.
    pub(crate) fn add(mut self, handler: UtoipaMethodRouter<S>, access: Access) -> Self {
        for (path, item) in &handler.1.paths {
            let operations = [
                (Method::GET, &item.get),
                (Method::HEAD, &item.head),
                (Method::POST, &item.post),
                (Method::PUT, &item.put),
                (Method::PATCH, &item.patch),
                (Method::DELETE, &item.delete),
            ];
            self.routes.extend(operations.into_iter().filter_map(|(method, operation)| {
                Some(Route {
                    method,
                    path: path.clone(),
                    access,
                    has_body: operation.as_ref()?.request_body.is_some(),
                })
            }));
        }
        Self { router: self.router.routes(handler), ..self }
    }

    pub(crate) fn merge(mut self, other: Self) -> Self {
        self.routes.extend(other.routes);
        Self { router: self.router.merge(other.router), ..self }
    }
}
