//! All routes and their permissions. [`crate::rest::guard`] refuses routes that are not in this list, and a test calls
//! every route as every kind of user.

use http::Method;

/// Who may use a route. From [`Permission::See`] on, each one includes fewer users than the one before.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Permission {
    /// Everybody, signed in or not.
    Anyone,
    /// Clients with a refresh token, a password or a secret address, and new users: the handler checks.
    Proof,
    /// Every signed-in user.
    SignedIn,
    /// Administrators of the server, whom the operator has named.
    Administrator,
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
    Own,
    /// Administrators of the room.
    Admin,
    /// Owners of the room.
    Owner,
}

/// One route.
#[derive(Debug, Clone)]
pub struct Route {
    /// The HTTP method.
    pub method: Method,
    /// The path, with parameters in braces.
    pub path: &'static str,
    /// Who may use it.
    pub permission: Permission,
}

const fn route(method: Method, path: &'static str, permission: Permission) -> Route {
    Route { method, path, permission }
}

/// All routes except the files of the web client and the WebSocket.
pub const ROUTES: &[Route] = &[
    route(Method::GET, "/healthz/live", Permission::Anyone),
    route(Method::GET, "/healthz/ready", Permission::Anyone),
    route(Method::GET, "/healthz/started", Permission::Anyone),
    route(Method::GET, "/.well-known/jwks.json", Permission::Anyone),
    route(Method::GET, "/v1/openapi.json", Permission::Anyone),
    route(Method::GET, "/v1/asyncapi.yaml", Permission::Anyone),
    route(Method::GET, "/v1/gateway", Permission::Anyone),
    route(Method::GET, "/v1/registration", Permission::Anyone),
    route(Method::POST, "/v1/accounts", Permission::Proof),
    route(Method::POST, "/v1/sessions", Permission::Proof),
    route(Method::POST, "/v1/sessions/refresh", Permission::Proof),
    route(Method::DELETE, "/v1/sessions/current", Permission::Proof),
    route(Method::GET, "/v1/sessions", Permission::SignedIn),
    route(Method::DELETE, "/v1/sessions", Permission::SignedIn),
    route(Method::DELETE, "/v1/sessions/{device}", Permission::SignedIn),
    route(Method::GET, "/v1/sessions/{device}/state", Permission::Anyone),
    route(Method::POST, "/v1/tickets", Permission::SignedIn),
    route(Method::GET, "/v1/me", Permission::SignedIn),
    route(Method::PATCH, "/v1/me", Permission::SignedIn),
    route(Method::PUT, "/v1/me/password", Permission::SignedIn),
    route(Method::PUT, "/v1/me/status", Permission::SignedIn),
    route(Method::GET, "/v1/me/preferences", Permission::SignedIn),
    route(Method::PATCH, "/v1/me/preferences", Permission::SignedIn),
    route(Method::GET, "/v1/me/email", Permission::SignedIn),
    route(Method::PUT, "/v1/me/email", Permission::SignedIn),
    route(Method::PUT, "/v1/me/digest", Permission::SignedIn),
    route(Method::GET, "/v1/digest-end/{token}", Permission::Proof),
    route(Method::POST, "/v1/digest-end/{token}", Permission::Proof),
    route(Method::PUT, "/v1/email-confirmation", Permission::Proof),
    route(Method::POST, "/v1/password-reset", Permission::Proof),
    route(Method::PUT, "/v1/password-reset", Permission::Proof),
    route(Method::GET, "/v1/me/blocks", Permission::SignedIn),
    route(Method::PUT, "/v1/me/blocks/{user}", Permission::SignedIn),
    route(Method::DELETE, "/v1/me/blocks/{user}", Permission::SignedIn),
    route(Method::GET, "/v1/me/notifications", Permission::SignedIn),
    route(Method::PUT, "/v1/me/notifications", Permission::SignedIn),
    route(Method::GET, "/v1/me/push", Permission::SignedIn),
    route(Method::PUT, "/v1/me/push", Permission::SignedIn),
    route(Method::DELETE, "/v1/me/push/{subscription}", Permission::SignedIn),
    route(Method::GET, "/v1/users", Permission::SignedIn),
    route(Method::POST, "/v1/users/query", Permission::SignedIn),
    route(Method::GET, "/v1/users/{user}", Permission::SignedIn),
    route(Method::GET, "/v1/users/{user}/rooms", Permission::SignedIn),
    route(Method::PUT, "/v1/direct/{user}", Permission::SignedIn),
    route(Method::PUT, "/v1/groups", Permission::SignedIn),
    route(Method::GET, "/v1/rooms", Permission::SignedIn),
    route(Method::POST, "/v1/rooms", Permission::SignedIn),
    route(Method::GET, "/v1/rooms/public", Permission::SignedIn),
    route(Method::GET, "/v1/rooms/{room}", Permission::See),
    route(Method::PATCH, "/v1/rooms/{room}", Permission::Admin),
    route(Method::DELETE, "/v1/rooms/{room}", Permission::Owner),
    route(Method::POST, "/v1/rooms/{room}/join", Permission::Enter),
    route(Method::POST, "/v1/rooms/{room}/leave", Permission::Leave),
    route(Method::GET, "/v1/rooms/{room}/members", Permission::Read),
    route(Method::POST, "/v1/rooms/{room}/members/{user}/invite", Permission::Admin),
    route(Method::POST, "/v1/rooms/{room}/members/{user}/kick", Permission::Admin),
    route(Method::POST, "/v1/rooms/{room}/members/{user}/ban", Permission::Admin),
    route(Method::POST, "/v1/rooms/{room}/members/{user}/unban", Permission::Admin),
    route(Method::POST, "/v1/rooms/{room}/members/{user}/mute", Permission::Admin),
    route(Method::POST, "/v1/rooms/{room}/members/{user}/unmute", Permission::Admin),
    route(Method::PUT, "/v1/rooms/{room}/members/{user}/role", Permission::Owner),
    route(Method::GET, "/v1/rooms/{room}/entries", Permission::Read),
    route(Method::POST, "/v1/rooms/{room}/entries", Permission::Send),
    route(Method::GET, "/v1/rooms/{room}/messages", Permission::Read),
    route(Method::PUT, "/v1/rooms/{room}/read", Permission::Member),
    route(Method::GET, "/v1/rooms/{room}/unread", Permission::Member),
    route(Method::GET, "/v1/search", Permission::SignedIn),
    route(Method::GET, "/v1/threads", Permission::SignedIn),
    route(Method::GET, "/v1/rooms/{room}/threads", Permission::Read),
    route(Method::GET, "/v1/rooms/{room}/threads/{seq}", Permission::Read),
    route(Method::PUT, "/v1/rooms/{room}/threads/{seq}", Permission::Member),
    route(Method::GET, "/v1/rooms/{room}/notifications", Permission::Member),
    route(Method::PUT, "/v1/rooms/{room}/notifications", Permission::Member),
    route(Method::GET, "/v1/rooms/{room}/pins", Permission::Read),
    route(Method::PUT, "/v1/rooms/{room}/pins/{seq}", Permission::Admin),
    route(Method::DELETE, "/v1/rooms/{room}/pins/{seq}", Permission::Admin),
    route(Method::GET, "/v1/rooms/{room}/invites", Permission::Admin),
    route(Method::POST, "/v1/rooms/{room}/invites", Permission::Admin),
    route(Method::DELETE, "/v1/rooms/{room}/invites/{invite}", Permission::Admin),
    route(Method::POST, "/v1/invites/preview", Permission::SignedIn),
    route(Method::POST, "/v1/rooms/{room}/entries/{seq}/report", Permission::Read),
    route(Method::GET, "/v1/rooms/{room}/reports", Permission::Admin),
    route(Method::DELETE, "/v1/rooms/{room}/reports/{seq}", Permission::Admin),
    route(Method::GET, "/v1/reports", Permission::Administrator),
    route(Method::DELETE, "/v1/reports/{room}/{seq}", Permission::Administrator),
    route(Method::GET, "/v1/activity", Permission::Administrator),
    route(Method::GET, "/v1/rooms/{room}/uploads", Permission::Send),
    route(Method::POST, "/v1/rooms/{room}/uploads", Permission::Send),
    route(Method::GET, "/v1/uploads/{upload}", Permission::Own),
    route(Method::HEAD, "/v1/uploads/{upload}", Permission::Own),
    route(Method::PATCH, "/v1/uploads/{upload}", Permission::Own),
    route(Method::DELETE, "/v1/uploads/{upload}", Permission::Own),
    route(Method::POST, "/v1/rooms/{room}/files", Permission::Send),
    route(Method::POST, "/v1/rooms/{room}/links", Permission::Read),
    route(Method::GET, "/v1/files/{token}/{name}", Permission::Proof),
    route(Method::PUT, "/v1/me/avatar", Permission::SignedIn),
    route(Method::DELETE, "/v1/me/avatar", Permission::SignedIn),
    route(Method::PUT, "/v1/rooms/{room}/avatar", Permission::Admin),
    route(Method::DELETE, "/v1/rooms/{room}/avatar", Permission::Admin),
    route(Method::GET, "/v1/avatars/{avatar}", Permission::Proof),
    route(Method::GET, "/v1/bots", Permission::SignedIn),
    route(Method::POST, "/v1/bots", Permission::SignedIn),
    route(Method::PATCH, "/v1/bots/{bot}", Permission::Own),
    route(Method::DELETE, "/v1/bots/{bot}", Permission::Own),
    route(Method::PUT, "/v1/bots/{bot}/avatar", Permission::Own),
    route(Method::DELETE, "/v1/bots/{bot}/avatar", Permission::Own),
    route(Method::PUT, "/v1/bots/{bot}/rooms/{room}", Permission::Own),
    route(Method::GET, "/v1/bots/{bot}/tokens", Permission::Own),
    route(Method::POST, "/v1/bots/{bot}/tokens", Permission::Own),
    route(Method::DELETE, "/v1/bots/{bot}/tokens/{token_id}", Permission::Own),
    route(Method::POST, "/v1/feed", Permission::SignedIn),
    route(Method::GET, "/v1/rooms/{room}/position", Permission::Member),
    route(Method::PUT, "/v1/rooms/{room}/position", Permission::Member),
    route(Method::PUT, "/v1/rooms/{room}/entries/{seq}/answer", Permission::Send),
    route(Method::GET, "/v1/rooms/{room}/hooks", Permission::Admin),
    route(Method::POST, "/v1/rooms/{room}/hooks", Permission::Admin),
    route(Method::POST, "/v1/rooms/{room}/hooks/{hook}/renew", Permission::Admin),
    route(Method::DELETE, "/v1/rooms/{room}/hooks/{hook}", Permission::Admin),
    route(Method::POST, "/v1/hooks/{token}", Permission::Proof),
    route(Method::POST, "/v1/hooks/{token}/github", Permission::Proof),
    route(Method::GET, "/v1/rooms/{room}/outgoing-hooks", Permission::Admin),
    route(Method::POST, "/v1/rooms/{room}/outgoing-hooks", Permission::Admin),
    route(Method::POST, "/v1/rooms/{room}/outgoing-hooks/{hook}/resume", Permission::Admin),
    route(Method::DELETE, "/v1/rooms/{room}/outgoing-hooks/{hook}", Permission::Admin),
    route(Method::GET, "/v1/rooms/{room}/commands", Permission::Member),
    route(Method::POST, "/v1/rooms/{room}/commands", Permission::Admin),
    route(Method::DELETE, "/v1/rooms/{room}/commands/{command}", Permission::Admin),
    route(Method::POST, "/v1/rooms/{room}/commands/{command}/runs", Permission::Send),
    route(Method::GET, "/v1/rooms/{room}/commands/{command}/runs/{run}", Permission::Own),
    route(Method::POST, "/v1/command-responses/{token}", Permission::Proof),
    route(Method::POST, "/v1/rooms/{room}/previews", Permission::Read),
    route(Method::GET, "/v1/rooms/{room}/previews/settings", Permission::Read),
    route(Method::PUT, "/v1/rooms/{room}/previews/settings", Permission::Admin),
    route(Method::GET, "/v1/preview-pictures/{picture}", Permission::Proof),
    route(Method::GET, "/v1/me/keys", Permission::SignedIn),
    route(Method::PUT, "/v1/me/keys", Permission::SignedIn),
    route(Method::PUT, "/v1/me/keys/approvals", Permission::SignedIn),
    route(Method::POST, "/v1/me/keys/packages", Permission::SignedIn),
    route(Method::GET, "/v1/me/keys/rooms", Permission::SignedIn),
    route(Method::GET, "/v1/rooms/{room}/group", Permission::Member),
    route(Method::GET, "/v1/rooms/{room}/group/commits", Permission::Member),
    route(Method::POST, "/v1/rooms/{room}/group/commits", Permission::Member),
    route(Method::GET, "/v1/rooms/{room}/group/info", Permission::Member),
    route(Method::GET, "/v1/rooms/{room}/group/recovery", Permission::Member),
    route(Method::GET, "/v1/rooms/{room}/group/devices", Permission::Member),
    route(Method::POST, "/v1/rooms/{room}/group/packages", Permission::Member),
    route(Method::GET, "/v1/rooms/{room}/group/backup", Permission::Member),
    route(Method::PUT, "/v1/rooms/{room}/group/backup", Permission::Member),
];

/// Whether a route moves files. Then each part of the body has a deadline, and not the whole request.
pub(crate) fn is_transfer(method: &Method, path: &str) -> bool {
    match path {
        "/v1/files/{token}/{name}" => true,
        "/v1/uploads/{upload}" => method == Method::PATCH,
        "/v1/me/avatar" | "/v1/bots/{bot}/avatar" | "/v1/rooms/{room}/avatar" => method == Method::PUT,
        _ => false,
    }
}

/// The permission of a route, if it is in the list. HEAD needs the same as GET.
pub(crate) fn permission_of(method: &Method, path: &str) -> Option<Permission> {
    let method = if method == Method::HEAD { &Method::GET } else { method };
    ROUTES.iter().find(|route| route.method == *method && route.path == path).map(|route| route.permission)
}
