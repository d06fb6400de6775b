//! Status texts and reports in memory.

use async_trait::async_trait;
use protocol::{RoomId, Seq, UserId};

use super::MemoryStore;
use crate::{
    People, StoreError,
    people::{Report, StatusText},
};

#[async_trait]
impl People for MemoryStore {
    async fn set_status_text(&self, user: UserId, status: Option<&StatusText>) -> Result<(), StoreError> {
        let mut state = self.state();
        match status {
            Some(status) => state.status_texts.insert(user, status.clone()),
            None => state.status_texts.remove(&user),
        };
        Ok(())
    }

    async fn status_texts(&self, users: &[UserId]) -> Result<Vec<Option<StatusText>>, StoreError> {
        let state = self.state();
        Ok(users.iter().map(|user| state.status_texts.get(user).cloned()).collect())
    }

    async fn put_report(&self, to: RoomId, report: &Report) -> Result<(), StoreError> {
        let mut state = self.state();
        state.reports.insert((to, report.room, report.seq, report.reporter), report.clone());
        Ok(())
    }

    async fn reports(&self, to: RoomId, limit: usize) -> Result<Vec<Report>, StoreError> {
        let state = self.state();
        let reports = state.reports.iter().filter(|((place, ..), _)| *place == to);
        Ok(reports.take(limit).map(|(_, report)| report.clone()).collect())
    }

    async fn delete_reports(&self, to: RoomId, room: RoomId, seq: Seq) -> Result<(), StoreError> {
        self.state().reports.retain(|(place, of, at, _), _| (*place, *of, *at) != (to, room, seq));
        Ok(())
    }
}
