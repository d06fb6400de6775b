//! Runs each [`Conversion`] of old data once for each database, after the update to its release is finalised.

use std::{sync::atomic::Ordering::Relaxed, time::Duration};

use store::{
    StoreError,
    rules::{encryption::KeyCheck, programs::integrations::RecordId},
    traits::{
        documents::{Record, Records},
        kinds::SLOTS,
        updates::Conversion,
    },
};

use super::{JobQueue, Work, job::Job};
use crate::error::Error;

/// The id of the first conversion's job. With fixed ids, servers that start together store each job once.
const FIRST_ID: u128 = 1_000;

impl JobQueue {
    /// The conversions that this server has not started yet.
    pub(super) fn waiting_conversions(&self) -> &'static [Conversion] {
        &Conversion::ALL[self.started_conversions.load(Relaxed)..]
    }

    /// Stores a job for each waiting conversion that the database lacks, unless the update to its release is pending.
    pub(super) async fn start_conversions(&self) -> Result<(), StoreError> {
        let started = self.started_conversions.load(Relaxed);
        for (place, conversion) in Conversion::ALL.iter().copied().enumerate().skip(started) {
            if !self.store.is_finalised(conversion.release()).await? {
                break;
            }
            if !self.store.is_converted(conversion).await? {
                let id = RecordId::from_u128(FIRST_ID + place as u128);
                self.records().create(&self.new_job(id, conversion.into(), Duration::ZERO)).await?;
            }
            self.started_conversions.store(place + 1, Relaxed);
        }
        Ok(())
    }

    /// Runs the `work` of a job, unless that is a conversion that has finished.
    pub(super) async fn unless_converted(&self, job: Job, work: Work<'_>) -> Result<(), Error> {
        let Some(conversion) = job.conversion() else { return work.await };
        if !self.store.is_converted(conversion).await? {
            work.await?;
            self.store.set_converted(conversion, true).await?;
        }
        Ok(())
    }

    /// Turns the key checks that release `8844b0a6` has stored into jobs.
    pub(crate) async fn convert_key_checks(&self) -> Result<(), StoreError> {
        let checks = Records::<KeyCheck>::new(&*self.store);
        for slot in 0..SLOTS {
            for check in checks.list_all(slot).await? {
                self.insert(check.id, check.subject.into(), Duration::ZERO).await?;
                checks.delete(check.key()).await?;
            }
        }
        Ok(())
    }
}
