//! Splits `multipart/form-data` into its parts.

use std::convert::Infallible;

use futures_util::{FutureExt, stream};
use multer::Multipart;

use crate::charset;

/// A field or a file.
pub(super) struct Part {
    pub(super) name: String,
    pub(super) filename: Option<String>,
    pub(super) value: String,
}

/// The parts of a form; `None` if the content type names no boundary, or the form is malformed or incomplete.
pub(super) fn parts(content_type: &str, form: &[u8]) -> Option<Vec<Part>> {
    // `multer::parse_boundary` refuses boundaries such as `===7===`, which senders don't quote.
    let boundary = charset::parameter(content_type, "boundary")?;
    // The whole form is in memory, so no future has to wait.
    let mut form = Multipart::new(stream::iter([Ok::<_, Infallible>(form.to_vec())]), boundary);
    let (of_form, mut parts) = (charset::declared(Some(content_type)), Vec::new());
    while let Some(field) = form.next_field().now_or_never()?.ok()? {
        let header = |name| field.headers().get(name).map(|value| String::from_utf8_lossy(value.as_bytes()));
        let declared = charset::declared(header("content-type").as_deref()).or(of_form);
        let name = field.name().unwrap_or_default().to_owned();
        // A file whose name is not plain UTF-8 is named after its field.
        let is_file = header("content-disposition").is_some_and(|value| value.contains("filename"));
        let filename = is_file.then(|| field.file_name().unwrap_or(&name).to_owned());
        let value = charset::decode_as(declared, &field.bytes().now_or_never()?.ok()?).0.into_owned();
        parts.push(Part { name, filename, value });
    }
    Some(parts)
}
