//! When this server's certificates expire. Their files are read at each request: servers use changed ones by themselves.

use std::path::Path;

use telemetry::metrics::{Family, Number, Values};
use x509_parser::parse_x509_certificate;

use crate::settings::CertificateFile;

pub(super) fn read(files: &[CertificateFile]) -> Family {
    let value = |CertificateFile { purpose, path }: &CertificateFile| {
        let labels = vec![("purpose", (*purpose).to_owned())];
        Some((labels, Number::Whole(earliest_expiry(path)?)))
    };
    Family {
        name: "rookery_certificate_expiry_timestamp_seconds",
        help: "When a certificate of this server expires, as a Unix timestamp",
        values: Values::Gauge(files.iter().filter_map(value).collect()),
    }
}

/// The whole chain is needed, so its earliest end counts. `None` if the file can't be read.
fn earliest_expiry(path: &Path) -> Option<u64> {
    let chain = operator_files::read_certificates(path).ok()?;
    let ends = chain
        .iter()
        .filter_map(|der| Some(parse_x509_certificate(der).ok()?.1.validity().not_after.timestamp()));
    ends.min().map(|end| u64::try_from(end).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, KeyPair, date_time_ymd};

    use super::*;

    #[test]
    fn the_earliest_end_of_a_chain_counts() {
        let folder = tempfile::tempdir().unwrap();
        let certificate = |year| {
            let mut params = CertificateParams::new(vec!["chat.example".to_owned()]).unwrap();
            params.not_after = date_time_ymd(year, 1, 1);
            params.self_signed(&KeyPair::generate().unwrap()).unwrap().pem()
        };
        let file = |name: &str, text: String| {
            let path = folder.path().join(name);
            std::fs::write(&path, text).unwrap();
            path
        };
        let chain = file("chain.pem", certificate(2031) + &certificate(2030));
        assert_eq!(earliest_expiry(&chain), Some(1_893_456_000), "2030-01-01");
        assert_eq!(earliest_expiry(&file("broken.pem", "no certificate".to_owned())), None);
        assert_eq!(earliest_expiry(&folder.path().join("missing.pem")), None);
    }
}
