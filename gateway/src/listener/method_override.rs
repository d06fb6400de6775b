//! `X-HTTP-Method-Override`, which the tus protocol has for clients that can't send `PATCH` or `DELETE`.

use http::{Method, Request};

use crate::request::METHOD_OVERRIDE;

/// Gives a `POST` for an upload the method that its header names, and says whether it did. Other paths ignore the header: rules
/// of proxies rely on the method.
pub(super) fn apply<B>(request: &mut Request<B>) -> bool {
    let Some(named) = request.headers().get(METHOD_OVERRIDE) else { return false };
    let parts: Vec<&str> = request.uri().path().split('/').collect();
    let is_upload = matches!(parts[..], ["", "v1", "uploads", _] | ["", "v1", "rooms", _, "uploads"]);
    match Method::from_bytes(&named.as_bytes().to_ascii_uppercase()) {
        Ok(method) if is_upload && request.method() == Method::POST => {
            *request.method_mut() = method;
            true
        }
        Ok(_) | Err(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_post_for_an_upload_gets_another_method() {
        for (sent, path, named, meant) in [
            ("POST", "/v1/uploads/1", "PATCH", "PATCH"),
            ("POST", "/v1/uploads/1", "delete", "DELETE"),
            ("POST", "/v1/rooms/1/uploads", "OPTIONS", "OPTIONS"),
            ("POST", "/v1/uploads/1", "", "POST"),
            ("GET", "/v1/uploads/1", "DELETE", "GET"),
            ("POST", "/v1/rooms/1", "DELETE", "POST"),
        ] {
            let request = Request::builder().method(sent).uri(path).header(METHOD_OVERRIDE, named);
            let mut request = request.body(()).unwrap();
            apply(&mut request);
            assert_eq!(request.method(), meant, "{sent} {path} {named}");
        }
    }
}
