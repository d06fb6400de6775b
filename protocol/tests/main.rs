//! Frames against their [`fixtures`], against any input ([`decoding`]), and against [`asyncapi`] and the [`guide`].

mod asyncapi;
mod decoding;
mod fixtures;
mod guide;
mod support;
