//! Shows what the program of a command has answered: to the room as an entry, or to the user alone in the run's record.

use actors::session::Refusal;
use cards::{
    Person,
    slack::{CommandAnswer, CommandResponse},
};
use protocol::{Body, ErrorCode, Kind, Seq, cards::AnsweredCommand};
use store::{rules::programs::integrations::CommandRun, traits::documents::Record};

use crate::{bots::Bots, credentials::refusals::store_failed};

/// The codes with which a room refuses a bot whatever it has sent.
const REFUSES_BOT: [ErrorCode; 4] =
    [ErrorCode::RateLimited, ErrorCode::NotAMember, ErrorCode::Banned, ErrorCode::Muted];

/// What a program wants.
pub struct ProgramResponse {
    /// Whether the newest answer is deleted or replaced.
    removes_newest: bool,
    answer: Option<(Placement, Body)>,
}

/// Where an answer goes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Placement {
    /// To the user alone.
    Private,
    /// Into the room.
    Message,
    /// In place of this message in the room.
    Edit(Seq),
}

impl ProgramResponse {
    /// Decides where an answer goes. Also returns the people whom it mentions, and who have not been looked up.
    pub fn new(
        run: &CommandRun,
        CommandResponse { deletes, answer }: CommandResponse,
    ) -> (Self, Vec<Person>) {
        let Some(CommandAnswer { mut post, in_channel, is_ephemeral, replaces }) = answer else {
            return (Self { removes_newest: deletes, answer: None }, Vec::new());
        };
        let placement = match run.posted.filter(|_| replaces && !is_ephemeral) {
            Some(seq) => Placement::Edit(seq),
            None if in_channel => Placement::Message,
            None => Placement::Private,
        };
        if placement != Placement::Private {
            post.message.command = Some(AnsweredCommand { name: run.name.clone(), user: run.user });
            post.in_thread = run.thread.is_some();
        }
        (Self { removes_newest: deletes || replaces, answer: Some((placement, post.body())) }, post.wanted)
    }

    /// Whether it is only an acknowledgement.
    pub fn is_empty(&self) -> bool {
        !self.removes_newest && self.answer.is_none()
    }

    fn into_private(self) -> Self {
        Self { answer: self.answer.map(|(_, body)| (Placement::Private, body)), ..self }
    }

    /// The entries that it adds to the room: kind, target and body. A deletion comes last, so that a refusal of the new answer leaves the old one.
    fn entries(&self, run: &CommandRun) -> Vec<(Kind, Option<Seq>, Body)> {
        let deletion =
            run.posted.filter(|_| self.removes_newest).map(|seq| (Kind::Deletion, Some(seq), Body::empty()));
        match self.answer.clone() {
            Some((Placement::Edit(seq), body)) => vec![(Kind::Edit, Some(seq), body)],
            Some((Placement::Message, body)) => {
                let kind = if run.thread.is_some() { Kind::Reply } else { Kind::Message };
                [(kind, run.thread, body)].into_iter().chain(deletion).collect()
            }
            Some((Placement::Private, _)) | None => deletion.into_iter().collect(),
        }
    }
}

impl Bots {
    /// Carries out the response to the request that has called the program.
    pub async fn apply_first_response(
        &self,
        run: &CommandRun,
        response: ProgramResponse,
    ) -> Result<(), Refusal> {
        match self.apply_response(run, &response, false).await {
            // The program can't repeat this answer, so its user gets it if the room takes none now.
            Err(refusal) if REFUSES_BOT.contains(&refusal.code) => {
                self.apply_response(run, &response.into_private(), false).await.map(drop)
            }
            applied => applied.map(drop),
        }
    }

    /// Carries out a response, whose answer uses up one of the run's if it `is_later` and is not refused. `false` if none is left.
    pub async fn apply_response(
        &self,
        run: &CommandRun,
        response: &ProgramResponse,
        is_later: bool,
    ) -> Result<bool, Refusal> {
        if response.is_empty() {
            return Ok(true);
        }
        let cost = u32::from(is_later && response.answer.is_some());
        let entries = response.entries(run);
        if entries.is_empty() {
            // Together with its count: otherwise a client might see the run closed without its last answer.
            return self.note_response(run, response, None, cost).await;
        }
        if !self.count_answers(run, |left| left.checked_sub(cost)).await? {
            return Ok(false);
        }
        let mut added = None;
        for (kind, target, body) in entries {
            match self.post_as_bot(run.room, run.bot, kind, target, body).await {
                Ok(seq) => added = added.or(Some(seq)),
                Err(refusal) => {
                    return self.count_answers(run, |left| Some(left + cost)).await.and(Err(refusal));
                }
            }
        }
        // The room has the answer, so a failure now must not make the program repeat it. It is logged.
        Ok(self.note_response(run, response, added, 0).await.unwrap_or(true))
    }

    /// Changes the number of remaining answers. `false` if `left` gives none.
    async fn count_answers(
        &self,
        run: &CommandRun,
        left: impl Fn(u32) -> Option<u32> + Send + Sync,
    ) -> Result<bool, Refusal> {
        let count = |stored: Option<CommandRun>| {
            stored.and_then(|run| Some(CommandRun { answers_left: left(run.answers_left)?, ..run }))
        };
        Ok(self.store.records().change(run.key(), count).await.map_err(store_failed)?.is_some())
    }

    /// Updates the run's answers. `added` is the first entry that the response has added.
    async fn note_response(
        &self,
        run: &CommandRun,
        response: &ProgramResponse,
        added: Option<Seq>,
        cost: u32,
    ) -> Result<bool, Refusal> {
        let note = |stored: Option<CommandRun>| {
            let mut run = stored?;
            run.answers_left = run.answers_left.checked_sub(cost)?;
            if response.removes_newest && run.posted.is_none() {
                run.answers.pop();
            }
            run.posted = match &response.answer {
                Some((Placement::Edit(seq), _)) => Some(*seq),
                Some((Placement::Message, _)) => added,
                Some((Placement::Private, body)) => {
                    run.answers.push(body.clone());
                    None
                }
                None => None,
            };
            Some(run)
        };
        Ok(self.store.records().change(run.key(), note).await.map_err(store_failed)?.is_some())
    }
}
