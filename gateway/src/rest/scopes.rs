//! Which routes the token of a bot may use. What is not listed here is for people only.

use actors::session::Refusal;
use http::Method;
use operations::auth::Rights;
use protocol::ErrorCode;
use store::bots::Scope::{self, Files, Join, Read, Write};

/// Which rooms a route touches.
enum Reach {
    /// None, or the handler keeps to the token's room.
    Limited,
    /// The one in its path.
    Named,
    /// Any of the account.
    All,
}

fn needs(method: &Method, route: &str) -> Option<(&'static [Scope], Reach)> {
    let reads = matches!(*method, Method::GET | Method::HEAD);
    if let Some(in_room) = route.strip_prefix("/v1/rooms/{room}") {
        let scopes: &[Scope] = match in_room {
            "" | "/members" | "/entries" | "/messages" | "/unread" | "/threads" | "/pins" if reads => &[Read],
            "/read" | "/position" | "/threads/{seq}" => &[Read],
            "/entries" | "/entries/{seq}/answer" => &[Write],
            // A device that only reads has to commit, too.
            "/group" | "/group/commits" | "/group/info" | "/group/devices" | "/group/packages"
            | "/group/recovery" | "/group/backup" => &[Read],
            "/join" | "/leave" => &[Join],
            "/uploads" | "/links" => &[Files],
            // The file comes from another room.
            "/files" => return Some((&[Read, Files], Reach::All)),
            _ => return None,
        };
        return Some((scopes, Reach::Named));
    }
    Some(match route {
        "/v1/me" if reads => (&[], Reach::Limited),
        "/v1/users" | "/v1/users/query" | "/v1/users/{user}" => (&[], Reach::Limited),
        "/v1/rooms" if reads => (&[Read], Reach::Limited),
        "/v1/feed" => (&[Read], Reach::Limited),
        "/v1/me/keys" | "/v1/me/keys/approvals" | "/v1/me/keys/packages" | "/v1/me/keys/rooms" => {
            (&[Read], Reach::Limited)
        }
        "/v1/uploads/{upload}" => (&[Files], Reach::Limited),
        "/v1/search" | "/v1/threads" | "/v1/users/{user}/rooms" => (&[Read], Reach::All),
        "/v1/direct/{user}" | "/v1/me/status" => (&[Write], Reach::All),
        "/v1/rooms/public" | "/v1/invites/preview" => (&[Join], Reach::All),
        _ => return None,
    })
}

/// Checks a bot's request for `path`, which has matched `route`.
pub(crate) fn check(rights: Rights, method: &Method, route: &str, path: &str) -> Result<(), Refusal> {
    let for_people = || Refusal::new(ErrorCode::Forbidden, "bots can't do this");
    let (scopes, reach) = needs(method, route).ok_or_else(for_people)?;
    scopes.iter().try_for_each(|scope| rights.require(*scope))?;
    match reach {
        Reach::Limited => Ok(()),
        Reach::Named => rights.require_room(path.split('/').nth(3).and_then(|room| room.parse().ok())),
        Reach::All => rights.require_room(None),
    }
}
