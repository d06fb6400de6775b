//! Whole tables over CQL. They are read in pages, because one request for all rows, or for their count, would time out.

use std::time::Instant;

use async_trait::async_trait;
use data_encoding::BASE64URL_NOPAD;
use protocol::{FileId, Millis, UserId};
use scylla::{
    deserialize::row::DeserializeRow,
    errors::{DbError, ExecutionError, RequestAttemptError},
    response::{PagingState, PagingStateResponse},
    serialize::row::SerializeRow,
    statement::prepared::PreparedStatement,
};

use super::{Core, ScyllaStore, accounts::Account, codec::limit, decode::Decode};
use crate::{
    Inventory, Listing, StoreError,
    traits::{
        inventory::{PAGE, RowCounts, StoredDocument, document_key},
        listing,
        paging::Pager,
    },
};

/// Rows that are counted at once.
const COUNTED: usize = 1_000;

impl Core {
    /// One page of a table. The cursor is the database's paging state, which can have many kilobytes.
    pub(super) async fn scan<R>(
        &self,
        statement: &PreparedStatement,
        values: impl SerializeRow + Sync,
        cursor: Option<&str>,
        most: usize,
    ) -> Result<Listing<R>, StoreError>
    where
        R: Decode<Stored: for<'a> DeserializeRow<'a, 'a>>,
    {
        let state = cursor.map(|text| BASE64URL_NOPAD.decode(text.as_bytes())).transpose();
        let position = state
            .map_err(|_| listing::invalid_cursor())?
            .map_or_else(PagingState::start, PagingState::new_from_raw_bytes);
        let (mut statement, began) = (statement.clone(), Instant::now());
        statement.set_page_size(limit(listing::clamp_limit(most)));
        let page = self.connection.execute_page(&statement, &values, position).await;
        let next = match &page {
            Ok((_, PagingStateResponse::HasMorePages { state })) => {
                state.as_bytes_slice().map(|bytes| BASE64URL_NOPAD.encode(bytes))
            }
            Err(ExecutionError::LastAttemptError(RequestAttemptError::DbError(
                DbError::ProtocolError,
                _,
            ))) if cursor.is_some() => {
                return Err(listing::invalid_cursor());
            }
            Ok(_) | Err(_) => None,
        };
        Ok(Listing { items: self.record_read(began, page.map(|(found, _)| found))?, next })
    }

    async fn count<R>(&self, statement: &PreparedStatement, counts: fn(&R) -> bool) -> Result<u64, StoreError>
    where
        R: Decode<Stored: for<'a> DeserializeRow<'a, 'a>>,
    {
        let (mut count, mut pager) = (0, Pager::default());
        while pager.has_more() {
            count += pager
                .advance(self.scan(statement, (), pager.cursor(), COUNTED).await?)
                .into_iter()
                .filter(counts)
                .count() as u64;
        }
        Ok(count)
    }
}

impl ScyllaStore {
    /// A page of the table of accounts. Clients get its cursor, so that is the last user id.
    pub(super) async fn account_page(
        &self,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<Account>, StoreError> {
        let core = &self.core;
        let after = cursor.map(str::parse::<UserId>).transpose().map_err(|_| listing::invalid_cursor())?;
        let mut state = None;
        // ScyllaDB returns empty pages while it skips tombstones.
        loop {
            let mut page: Listing<Account> = match after {
                Some(user) => {
                    core.scan(&core.statements.accounts_after, (user.to_bytes(),), state.as_deref(), limit)
                        .await?
                }
                None => core.scan(&core.statements.all_accounts, (), state.as_deref(), limit).await?,
            };
            if page.next.is_none() {
                return Ok(page);
            }
            if let Some(last) = page.items.last() {
                page.next = Some(last.record.user.to_string());
                return Ok(page);
            }
            state = page.next;
        }
    }
}

#[async_trait]
impl Inventory for ScyllaStore {
    async fn all_files(&self, cursor: Option<&str>) -> Result<Listing<FileId>, StoreError> {
        let Listing { items, next } =
            self.core.scan(&self.core.statements.all_files, (), cursor, PAGE).await?;
        Ok(Listing { items: items.into_iter().map(|(file,)| file).collect(), next })
    }

    async fn all_documents(
        &self,
        cursor: Option<&str>,
        now: Millis,
    ) -> Result<Listing<StoredDocument>, StoreError> {
        let Listing { items, next } =
            self.core.scan(&self.core.statements.all_documents, (), cursor, PAGE).await?;
        let document = |(kind, parent, id, json, seconds): (String, u128, u128, String, Option<i32>)| {
            let expires_at = seconds.map(|seconds| now + Millis::from(seconds.unsigned_abs()) * 1_000);
            Ok(StoredDocument { key: document_key(&kind, parent, id)?, json, expires_at })
        };
        Ok(Listing { items: items.into_iter().map(document).collect::<Result<_, StoreError>>()?, next })
    }

    async fn all_mail_links(&self) -> Result<Vec<([u8; 32], UserId)>, StoreError> {
        self.core.paged_rows(&self.core.statements.all_mail_links, ()).await
    }

    async fn row_counts(&self) -> Result<RowCounts, StoreError> {
        let (core, statements) = (&self.core, &self.core.statements);
        Ok(RowCounts {
            accounts: core.count(&statements.count_accounts, |(is_ready,): &(bool,)| *is_ready).await?,
            rooms: core.count(&statements.count_rooms, |_: &(u128,)| true).await?,
            files: core.count(&statements.count_files, |_: &(u64,)| true).await?,
            documents: core
                .count(&statements.count_documents, |(seconds,): &(Option<i32>,)| seconds.is_none())
                .await?,
        })
    }
}
