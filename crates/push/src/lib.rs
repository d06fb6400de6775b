//! Notifications for users who are not connected.
//!
//! In reading order:
//!
//! * [`notifier`]: takes the messages that rooms have committed, decides who is notified of them, and sends that;
//! * `payload`: what a notification says;
//! * [`web_push`]: sends a notification to a browser through its push service (RFC 8030);
//! * [`encryption`]: so that the push service can't read it (RFC 8291);
//! * [`vapid`]: the key that identifies this installation to push services (RFC 8292);
//! * [`fcm`]: sends a notification to a backend's app through Firebase Cloud Messaging;
//! * [`counters`]: for metrics.
//!
//! ```text
//!   room ─▶ queue ─▶ direct? mentioned? wants all? ─ 3 s ─ connected? read? muted? blocked? ┬▶ encrypt ─▶ push service ─▶ browser
//!                                                                                           └▶ FCM ─▶ app
//! ```
//!
//! A full queue delays notifications, and a server that stops passes them on. After a crash, they are derived from the logs again.

pub mod counters;
mod encryption;
pub mod fcm;
pub mod notifier;
mod payload;
pub mod vapid;
pub mod web_push;

pub use counters::PushCounters;
pub use fcm::{Fcm, FcmUrls, OpenKey};
pub use notifier::{Notifier, NotifierSettings};
pub use vapid::VapidKey;
pub use web_push::WebPush;
