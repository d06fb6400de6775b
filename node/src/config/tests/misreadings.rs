use super::{load, names_all};

#[test]
fn a_value_of_another_type_is_named_with_the_value_in_use_and_deletes_no_more_than_before() {
    for (text, days) in
        [("true", 0), ("\"yes\"", 0), ("false", 0), ("0.4", 0), ("1.5", 2), ("-3.0", 0), ("1.000", 1)]
    {
        let config = load(&format!("[retention]\nmax_age_days = {text}"), &[]).unwrap();
        assert_eq!(config.retention.max_age_days, days, "{text}");
        names_all(
            &config.warnings.concat(),
            &["retention.max_age_days", &format!("the value in use is {days}")],
        );
    }
    for (name, text, said) in [
        (
            "RETENTION__MAX_ENTRIES",
            "on",
            "retention.max_entries is \"on\", but expects a whole number: the value in use is 0",
        ),
        ("RETENTION__ACTIVITY_DAYS", "TRUE", "the value in use is 90"),
        (
            "FILES__USER_MIB",
            "yes",
            "files.user_mib is \"yes\", but expects a whole number: the value in use is 1",
        ),
        ("TELEMETRY__RATIO", "off", "the value in use is 0"),
        ("SCYLLA__PASSWORD", "\"sesame\"", "quotation marks in ROOKERY__SCYLLA__PASSWORD"),
    ] {
        let warnings = load("", &[(&format!("ROOKERY__{name}"), text)]).unwrap().warnings.concat();
        assert!(warnings.contains(said) && !warnings.contains("sesame"), "{warnings}");
    }
    let config =
        load("[admin]\nsocket = false\n[push]\nenabled = 2\n[scylla]\npassword = 1.10", &[]).unwrap();
    let said =
        ["admin.socket is false", "in use is \"false\"", "push.enabled is 2", "scylla.password is (secret)"];
    names_all(&config.warnings.concat(), &said);
}

#[test]
fn a_variable_with_a_wrong_separator_is_named_with_the_value_in_use() {
    for name in ["ROOKERY_AUTH__REGISTRATION", "ROOKERY_AUTH_REGISTRATION", "rookery.auth.registration"] {
        let warnings = load("", &[(name, "closed")]).unwrap().warnings.concat();
        names_all(&warnings, &[name, "auth.registration is \"open\"", "ROOKERY__AUTH__REGISTRATION"]);
    }
    names_all(
        &load("", &[("ROOKERY_AUTH__SIGNUP", "closed")]).unwrap().warnings.concat(),
        &["ROOKERY_AUTH__SIGNUP"],
    );
}

#[test]
fn a_data_folder_that_is_empty_or_begins_with_a_tilde_gets_a_warning() {
    for (folder, said) in [("", "current folder"), ("~/data", "not the home folder")] {
        let warnings = load("", &[("ROOKERY__STORE__FOLDER", folder)]).unwrap().warnings.concat();
        names_all(&warnings, &["store.folder", said]);
    }
}

#[test]
fn values_with_a_clear_meaning_and_the_variables_of_other_programs_get_no_warning() {
    let text = "[retention]\nmax_age_days = 30\n[scylla]\nreplication = 3\n[push]\nenabled = 0\n[telemetry]\nratio = 1";
    let variables = [
        ("ROOKERY__RETENTION__MAX_ENTRIES", "1"),
        ("ROOKERY__SEARCH__ENABLED", "off"),
        ("ROOKERY_TOKEN", "of the terminal"),
        ("ROOKERY_SERVICE_HOST", "of Kubernetes"),
    ];
    assert_eq!(load(text, &variables).unwrap().warnings, [""; 0]);
}

#[test]
fn white_space_around_a_path_is_removed_unless_that_path_exists() {
    let parent = tempfile::tempdir().unwrap();
    let meant = parent.path().join("volume").display().to_string();
    let used = |written: &str| {
        let config = load("", &[("ROOKERY__STORE__FOLDER", written)]).unwrap();
        names_all(&config.warnings.concat(), &["store.folder", "white space"]);
        config.store.folder.display().to_string()
    };
    let spaced = format!("{meant} ");
    std::fs::create_dir(&meant).unwrap();
    assert_eq!(used(&spaced), meant);
    assert_eq!(used(&format!("\t{meant}\r")), meant);
    std::fs::create_dir(&spaced).unwrap();
    assert_eq!(used(&spaced), spaced);

    let config = load("auth.signing_key_files = ['a', 'b ']\noutbound.ca_file = ' c'", &[]).unwrap();
    assert_eq!(config.auth.signing_key_files[1].to_str(), Some("b"));
    assert_eq!(config.outbound.ca_file.to_str(), Some("c"));
}
