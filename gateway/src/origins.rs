//! The operator's list of other origins whose pages may use this server.

/// Whether an origin is in the list. `https://*.shop.example` stands for all names below `shop.example`, with that scheme and port.
pub fn is_listed(origin: &str, list: &[String]) -> bool {
    list.iter().any(|listed| match listed.split_once('*') {
        Some((scheme, domain)) if scheme.ends_with("://") && domain.starts_with('.') => {
            let is_name =
                |name: &str| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte));
            let name = origin.strip_prefix(scheme).and_then(|host| host.strip_suffix(domain));
            name.is_some_and(|name| !name.is_empty() && is_name(name))
        }
        Some(_) => false,
        None => listed == origin,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wildcard_stands_only_for_names_below_its_domain() {
        let list = ["https://*.shop.example", "capacitor://localhost", "https://*", "https://a*.example"]
            .map(str::to_owned);
        for origin in ["https://eu.shop.example", "https://a.b.shop.example", "capacitor://localhost"] {
            assert!(is_listed(origin, &list), "{origin}");
        }
        for origin in [
            "https://shop.example",
            "https://.shop.example",
            "https://myshop.example",
            "http://eu.shop.example",
            "https://eu.shop.example:8443",
            "https://eu.shop.example.evil",
            "https://evil/.shop.example",
            "https://ab.example",
            "null",
        ] {
            assert!(!is_listed(origin, &list), "{origin}");
        }
    }
}
