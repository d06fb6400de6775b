use std::fs;

use super::*;

#[test]
fn a_development_certificate_is_valid_only_for_its_node() {
    let folder = tempfile::tempdir().unwrap();
    NodeTls::development(folder.path(), "a").unwrap();
    let identity = |path: &Path| PeerIdentity::of(Some(&operator_files::read_certificates(path).unwrap()));
    let a = identity(&folder.path().join("a/certificate.pem"));
    assert!(a.is_valid_for("a") && !a.is_valid_for("b"));
    assert!(!PeerIdentity::of(None).is_valid_for("a"));
    let any = rcgen::generate_simple_self_signed(vec![ANY_NODE.to_owned()]).unwrap();
    let any = PeerIdentity::of(Some(&[any.cert.der().clone()]));
    assert!(any.is_valid_for("a") && any.is_valid_for("b"));
}

#[test]
fn nodes_that_start_at_the_same_time_share_one_ca() {
    let folder = tempfile::tempdir().unwrap();
    let nodes: Vec<_> = (0..8)
        .map(|n| {
            let path = folder.path().to_owned();
            std::thread::spawn(move || NodeTls::development(&path, &format!("n{n}")).unwrap())
        })
        .collect();
    nodes.into_iter().for_each(|node| drop(node.join().unwrap()));
    let left: Vec<_> = fs::read_dir(folder.path()).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(left.len(), 9, "the CA and eight nodes: {left:?}");
    // That each certificate is signed by the remaining CA is checked by the tests that connect nodes.
}

#[test]
fn changed_files_are_reloaded_unless_they_are_invalid() {
    let folder = tempfile::tempdir().unwrap();
    let tls = NodeTls::development(folder.path(), "a").unwrap();
    let first = tls.current();
    assert!(Arc::ptr_eq(&first.server, &tls.current().server));
    let files = development::files(folder.path(), "a").unwrap();
    let longer = fs::read_to_string(&files.ca).unwrap() + "\n";
    fs::write(&files.ca, longer).unwrap();
    let second = tls.current();
    assert!(!Arc::ptr_eq(&first.server, &second.server));
    fs::write(&files.key, "no key").unwrap();
    assert!(Arc::ptr_eq(&second.server, &tls.current().server));
}

#[test]
fn the_error_names_a_missing_file() {
    let folder = tempfile::tempdir().unwrap();
    let files = development::files(folder.path(), "a").unwrap();
    fs::remove_file(&files.ca).unwrap();
    let error = NodeTls::from_files(files).err().unwrap();
    assert!(error.to_string().contains("ca.pem"), "{error}");
}
