//! The files of `client-web/dist`, which the build script lists. Without them it lists one page that says how to get them, so that a build
//! without Node.js works.

use rest::Asset;

pub(crate) static WEB_ASSETS: &[Asset] = include!(concat!(env!("OUT_DIR"), "/web_assets.rs"));
