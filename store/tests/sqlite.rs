//! The embedded store beyond what all stores have in common: its write buffer, backups, failing disks, and earlier schemas.

mod arrivals;
mod backup;
mod expiry;
mod faults;
mod migration;
