//! Search in messages: what people type, the index that finds it, and what each of them may see.
//!
//! In reading order:
//!
//! * [`words`]: splits texts into the words by which they are found, in all scripts;
//! * [`query`]: the query language;
//! * [`document`]: what is found of a message;
//! * [`index`]: what an index has to do; [`embedded`]: the one of a single server, in SQLite; [`opensearch`]: that of several;
//! * [`indexer`]: fills the index from the rooms' logs;
//! * [`finder`]: answers queries; [`excerpt`]: shows where a message has the words.
//!
//! ```text
//!   room's log ──▶ indexer ──▶ index ──▶ room and number ──▶ finder ──▶ hits
//!        └────────── text, deletions, memberships ─────────────┘
//! ```
//!
//! An index only proposes messages. The finder reads each of them in the log, as the user may read it at that moment, and
//! compares the words again. So an index may be late, and no hit shows what was edited, deleted or erased. Pages are counted
//! among the messages that the user may read, so their lengths and cursors tell nothing of others.

pub mod document;
pub mod embedded;
pub mod excerpt;
pub mod finder;
pub mod index;
pub mod indexer;
pub mod opensearch;
pub mod query;
pub mod words;

pub use embedded::EmbeddedIndex;
pub use finder::{Finder, Hit, Hits, Search, SearchError, Sort};
pub use index::{IndexError, MessageIndex};
pub use indexer::{Indexer, IndexerHandle};
pub use opensearch::{OpenSearchIndex, OpenSearchOptions};
pub use query::Query;
