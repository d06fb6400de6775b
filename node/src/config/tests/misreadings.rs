use super::{load, names_all, refusal};

#[test]
fn a_value_of_another_type_is_refused() {
    for text in ["true", "\"yes\"", "false", "0.4", "1.5", "-3.0", "1.000"] {
        let error = refusal(&format!("[retention]\nmax_age_days = {text}"), &[]);
        names_all(&error, &["retention.max_age_days", "expected a whole number"]);
    }
    for (name, text, said) in [
        ("RETENTION__MAX_ENTRIES", "on", "retention.max_entries is \"on\" in the environment"),
        ("FILES__USER_MIB", "yes", "expected a whole number"),
        ("TELEMETRY__RATIO", "off", "expected a number"),
    ] {
        names_all(&refusal("", &[(&format!("ROOKERY__{name}"), text)]), &[said]);
    }
    for (text, said) in [
        ("admin.socket = false", "admin.socket is false"),
        ("push.enabled = 2", "push.enabled is 2"),
        ("scylla.password = 1.10", "scylla.password is (secret)"),
    ] {
        names_all(&refusal(text, &[]), &[said]);
    }
}

#[test]
fn quotation_marks_in_a_variable_are_named_without_the_value() {
    let warnings = load("", &[("ROOKERY__SCYLLA__PASSWORD", "\"sesame\"")]).unwrap().warnings;
    assert_eq!(warnings, ["the quotation marks in ROOKERY__SCYLLA__PASSWORD are part of its value"]);
}

#[test]
fn a_variable_with_a_wrong_separator_is_refused() {
    for name in ["ROOKERY_AUTH__REGISTRATION", "ROOKERY_AUTH_REGISTRATION", "rookery.auth.registration"] {
        names_all(&refusal("", &[(name, "closed")]), &[name, "ROOKERY__AUTH__REGISTRATION"]);
    }
    names_all(&refusal("", &[("ROOKERY_AUTH__SIGNUP", "closed")]), &["ROOKERY_AUTH__SIGNUP"]);
}

#[test]
fn a_data_folder_that_is_empty_or_begins_with_a_tilde_is_refused() {
    for (folder, said) in [("", "is empty"), ("~/data", "not the home folder")] {
        names_all(&refusal("", &[("ROOKERY__STORE__FOLDER", folder)]), &["store.folder", said]);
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
        ("ROOKERY_MAIL_PORT", "tcp://10.0.0.1:25"),
        ("ROOKERY_RETENTION_MAX_AGE_DAYS", "30"),
        ("ROOKERY_SEARCH_ENABLED", "from which a script sets the other one"),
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
