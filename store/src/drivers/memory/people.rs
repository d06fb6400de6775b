//! Status texts and reports in memory.

use async_trait::async_trait;
use protocol::{RoomId, Seq, UserId};

use super::MemoryStore;
use crate::{
    Listing, People, StoreError,
    traits::{
        listing,
        paging::Listed,
        people::{Report, ReportPlace, StatusText},
    },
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

    async fn reports(
        &self,
        to: RoomId,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<Report>, StoreError> {
        let ReportPlace(room, seq, reporter) = ReportPlace::of(cursor)?;
        let state = self.state();
        let reports =
            state.reports.iter().filter(|(key, _)| key.0 == to && **key > (to, room, seq, reporter));
        Ok(listing::first_page(reports.map(|(_, report)| report.clone()), limit, Report::cursor))
    }

    async fn reported_by(&self, to: RoomId, reporter: UserId) -> Result<Vec<(RoomId, Seq)>, StoreError> {
        let state = self.state();
        let own = state.reports.keys().filter(|(place, .., by)| (*place, *by) == (to, reporter));
        Ok(own.map(|(_, room, seq, _)| (*room, *seq)).collect())
    }

    async fn erase_reports(&self, user: UserId) -> Result<(), StoreError> {
        self.state().reports.retain(|_, report| ![report.author, report.reporter].contains(&user));
        Ok(())
    }

    async fn delete_reports(&self, to: RoomId, room: RoomId, seq: Seq) -> Result<(), StoreError> {
        self.state().reports.retain(|(place, of, at, _), _| (*place, *of, *at) != (to, room, seq));
        Ok(())
    }
}
