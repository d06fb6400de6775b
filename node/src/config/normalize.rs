//! Brings values into the form in which they are compared.

use std::net::SocketAddr;

use anyhow::{Context, Result};

use super::{
    Config,
    names::{HostName, normal_origin, normal_url},
};

const NO_HOST: &str = "expected one host name, without a path or \"*\"";

impl Config {
    /// Refuses a value that can never match.
    pub(super) fn normalize(&mut self) -> Result<()> {
        let list = |key: &str, items: &mut [String], why: &str, normal: &dyn Fn(&str) -> Option<String>| {
            for item in items.iter_mut().filter(|item| !item.is_empty()) {
                *item =
                    normal(item.trim()).with_context(|| format!("{item:?} in {key} never matches: {why}"))?;
            }
            anyhow::Ok(())
        };
        let no_origin = "expected a URL with one host name, such as \"https://example.com\" or \"https://example.com/chat\"";
        let no_page = "expected a scheme and one host name, which may begin with \"*.\"";
        list("listen.origins", &mut self.listen.origins, no_page, &normal_origin)?;
        list("listen.public_url", std::slice::from_mut(&mut self.listen.public_url), no_origin, &normal_url)?;
        list("files.public_url", std::slice::from_mut(&mut self.files.public_url), no_origin, &normal_url)?;
        list("listen.hosts", &mut self.listen.hosts, NO_HOST, &|text| {
            HostName::parse(text)
                .map(|host| if host.port.is_some() { host.to_string() } else { host.bare().to_owned() })
        })?;
        list("admin.hosts", &mut self.admin.hosts, NO_HOST, &|text| Some(host(text)?.to_string()))?;
        list("scylla.contact_points", &mut self.scylla.contact_points, NO_HOST, &|text| {
            let host = host(text)?;
            // The driver takes an IPv6 address without a port only without brackets.
            Some(if host.port.is_some() { host.to_string() } else { host.name.replace(['[', ']'], "") })
        })?;
        let gossip_port = self.cluster.gossip_port();
        list("cluster.seeds", &mut self.cluster.seeds, NO_HOST, &|text| {
            // It may name a network interface.
            if text.parse::<SocketAddr>().is_ok() {
                return Some(text.to_owned());
            }
            let host = host(text)?;
            Some(HostName { port: host.port.or(gossip_port), ..host }.to_string())
        })?;
        let no_type = "types are found in the content, where text of any kind is \"text/plain\"";
        list("files.types", &mut self.files.types, no_type, &|text| {
            ::files::detected_type(&text.to_ascii_lowercase()).map(str::to_owned)
        })?;
        self.scylla.contact_points.retain(|point| !point.is_empty());
        Ok(())
    }
}

/// A host, also if it is written as a URL.
fn host(text: &str) -> Option<HostName> {
    HostName::parse(text.split_once("://").map_or(text, |(_, rest)| rest).trim_end_matches('/'))
}
