//! What the installation should contain. A backup keeps a copy of the model, and a restore returns to that copy.

use std::collections::BTreeMap;

use crate::{
    accounts::Login,
    installation::Call,
    leftovers::Trace,
    probes::Probe,
    subjects::{API_KEY, BOT_TOKEN},
    views::Views,
};

#[derive(Clone, Default)]
pub(crate) struct Model {
    /// How each account signs in, by its name.
    pub(crate) logins: BTreeMap<String, Login>,
    /// The responses to the watched requests.
    pub(crate) views: Views,
    /// Probes that succeed whatever is removed.
    pub(crate) invariants: Vec<Probe>,
    pub(crate) subjects: Vec<Subject>,
    /// The texts of the messages in the lobby.
    pub(crate) lobby: Vec<String>,
    /// The newest message in the backend's feed. The stored cursor is before it.
    pub(crate) newest_event: Option<String>,
    /// The id of the streamed message that the backend is writing.
    pub(crate) unfinished_answer: Option<String>,
}

/// Data that can be deleted, or access that can be taken away.
#[derive(Clone, Default)]
pub(crate) struct Subject {
    pub(crate) name: &'static str,
    pub(crate) state: State,
    pub(crate) removal: Vec<Action>,
    /// The ids of what the removal may change in [views](crate::views).
    pub(crate) scope: Vec<String>,
    /// They succeed before the removal, and fail afterwards.
    pub(crate) probes: Vec<Probe>,
    /// They are stored before the removal, and not afterwards.
    pub(crate) traces: Vec<Trace>,
    /// They are stored until deleted rooms are purged.
    pub(crate) traces_until_purge: Vec<Trace>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum State {
    #[default]
    Present,
    Removed,
    /// Removed before the last `purge-rooms`.
    Purged,
}

#[derive(Clone)]
pub(crate) enum Action {
    Request(Call),
    /// The request is made while the message waits for the message hook.
    DuringHook {
        message: Call,
        request: Call,
    },
    /// The arguments of `rookery admin`.
    Command(String),
    /// The account with this name adds an authenticator app.
    AddSecondFactor(String),
}

impl Model {
    /// Repeats the removals of the model that a restore has replaced. Returns their scope.
    pub(crate) fn repeat_removals(&mut self, replaced: &Self) -> Vec<String> {
        for (name, login) in &mut self.logins {
            login.clone_from(&replaced.logins[name]);
        }
        let mut scope = Vec::new();
        for (subject, later) in self.subjects.iter_mut().zip(&replaced.subjects) {
            if subject.state != later.state {
                subject.state = later.state;
                scope.extend_from_slice(&subject.scope);
            }
        }
        // Programs keep the credentials that they have got since the backup.
        for newer in &replaced.subjects[self.subjects.len()..] {
            if [API_KEY, BOT_TOKEN].contains(&newer.name) {
                scope.extend_from_slice(&newer.scope);
                self.subjects.push(newer.clone());
            }
        }
        scope
    }
}
