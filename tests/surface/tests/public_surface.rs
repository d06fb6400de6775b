//! The public surface of the socket and traces.

use rookery_test_surface::{assert_kept, documents, root};

#[test]
fn public_surface_of_traces_is_kept() {
    let spans = include_str!(concat!(env!("OUT_DIR"), "/spans"));
    assert_kept("spans", &spans.lines().map(str::to_owned).collect());
}

#[test]
fn public_surface_of_the_socket_is_kept() {
    let text = std::fs::read_to_string(root().join("docs/asyncapi.yaml")).expect("the document is there");
    assert_kept("asyncapi", &documents::asyncapi(&serde_saphyr::from_str(&text).expect("it is YAML")));
}
