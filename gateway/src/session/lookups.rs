//! Requests to the store and the actors that a session waits for, as futures. Each has a deadline.

use std::{future::Future, pin::Pin, time::Duration};

use actors::session::Refusal;
use operations::{Error, credentials::Credential};
use protocol::{
    ErrorCode,
    client::{History, Read},
    limits,
};

use super::{
    authors,
    messages::{Work, WorkResult},
    session_context::{SessionContext, for_users},
};

impl SessionContext {
    pub(super) fn start(&self, work: Work) -> Pin<Box<dyn Future<Output = WorkResult> + Send>> {
        let (gateway, session) = (self.gateway.clone(), self.session.clone());
        let deadline = gateway.settings.work_timeout;
        if let (Work::Mark(read), Some(view)) = (&work, &self.view) {
            view.read(*read);
        }
        match work {
            Work::Page(history) => Box::pin(async move {
                let page = gateway.rooms.page(session.user, history.room, history.from, page_limit(&history));
                WorkResult::Page(history, in_time(deadline, page).await)
            }),
            Work::CatchUp { room, at, limit } => Box::pin(async move {
                let page = gateway.rooms.missed_page(session.user, room, at, limit);
                let read = in_time(deadline, page).await;
                if let Ok(page) = &read {
                    gateway.rooms.readable_from(room, session.id, page.first);
                }
                WorkResult::CatchUp { room, at, read }
            }),
            Work::Mark(Read { room, seq, thread: Some(root) }) => Box::pin(async move {
                let read = async {
                    let unsupported =
                        || Refusal::new(ErrorCode::Unsupported, "this server takes no `thread`");
                    let messages = &gateway.operations.as_ref().ok_or_else(unsupported)?.messages;
                    messages
                        .change_thread(session.user, room, root, None, Some(seq))
                        .await
                        .map_err(Error::into_refusal)
                };
                WorkResult::Mark(room, in_time(deadline, read).await)
            }),
            Work::Mark(mark)
                if self.state.is_subscribed(mark.room)
                    && gateway.rooms.mark_read_later(session.user, mark.room, mark.seq) =>
            {
                Box::pin(std::future::ready(WorkResult::Mark(mark.room, Ok(()))))
            }
            Work::Mark(mark) => Box::pin(async move {
                let read = gateway.rooms.mark_read(&gateway.users, session.user, mark.room, mark.seq);
                WorkResult::Mark(mark.room, in_time(deadline, read).await)
            }),
            Work::Watch(users) => Box::pin(async move {
                WorkResult::Watch(in_time(deadline, gateway.users.watch(&session, &users)).await)
            }),
            Work::Authors(request) => Box::pin(async move {
                let id = request.id;
                WorkResult::Authors(id, in_time(deadline, authors::answer(&gateway, &session, request)).await)
            }),
            Work::Refresh(refresh) => Box::pin(async move {
                let identified = async {
                    let identity = gateway.identifier.prove(Credential::Token(&refresh.token)).await?;
                    gateway.identifier.check_sign_in(identity).await.map(|()| identity)
                };
                let identified = tokio::time::timeout(deadline, identified).await;
                WorkResult::Refresh(refresh.id, identified.unwrap_or(Err(ErrorCode::Unavailable)))
            }),
            Work::Connect => {
                let session = for_users(&session, self.view.as_deref(), self.state.rights());
                Box::pin(async move {
                    WorkResult::Connect(in_time(deadline, gateway.users.connect(session)).await)
                })
            }
        }
    }
}

/// The answer, or that none came in time.
pub(super) async fn in_time<T>(
    deadline: Duration,
    answer: impl Future<Output = Result<T, Refusal>>,
) -> Result<T, Refusal> {
    let late =
        || Refusal::new(ErrorCode::Unavailable, "the server took too long to answer").retry_after(1_000);
    tokio::time::timeout(deadline, answer).await.unwrap_or_else(|_| Err(late()))
}

/// Entries of a page that a client asked for.
fn page_limit(history: &History) -> usize {
    history.limit.map_or(limits::PAGE_DEFAULT, |limit| limit as usize).clamp(1, limits::PAGE_ENTRIES)
}
