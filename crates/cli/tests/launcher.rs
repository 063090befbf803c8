//! The script `./leasehold` builds a further store when a command needs it. Nothing is compiled
//! here: a script plays cargo.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use crate::lab::{Lab, Process};

const QUESTION: &str = "__LEASEHOLD_MISSING_FEATURE";

/// Notes its features, and makes a program that lacks each other feature among its arguments.
const CARGO: &str = r#"#!/bin/bash
[[ $1 == build ]] || exit 0
features=${*: -1}
echo "[$features]" >>"$HOME/builds"
[[ $features != *broken* ]] || exit 101
mkdir -p "$CARGO_TARGET_DIR/quick"
cat >"$CARGO_TARGET_DIR/quick/leasehold" <<END
#!/bin/bash
[[ -n \$__LEASEHOLD_MISSING_FEATURE ]] || exec echo "ran with [$features]"
for wanted; do [[ " $features " == *" \$wanted "* ]] || exec echo "\$wanted"; done
END
chmod +x "$CARGO_TARGET_DIR/quick/leasehold"
"#;

#[test]
fn the_script_adds_a_store_on_demand_and_keeps_it() {
    let lab = Lab::new();
    // The script also sees no missing package, so that it installs nothing.
    fs::create_dir(lab.path("tools")).unwrap();
    let helpers = "build_packages() { :; }; rust_packages() { :; }; check_compiler() { :; }";
    fs::write(lab.path("tools/install.sh"), helpers).unwrap();
    fs::write(lab.path("leasehold"), include_str!("../../../leasehold")).unwrap();
    fs::write(lab.path("tools/cargo"), CARGO).unwrap();
    fs::set_permissions(lab.path("tools/cargo"), fs::Permissions::from_mode(0o755)).unwrap();
    let path = format!("{}:{}", lab.path("tools").display(), std::env::var("PATH").unwrap());
    for (needs, builds, said) in [
        (&[][..], "[]", "ran with []"),
        (&["s3"], "[] [s3]", "ran with [s3]"),
        (&[], "[s3]", "ran with [s3]"),
        (&["broken"], "[s3] [broken s3]", ""),
        (&["s3", "mysql"], "[s3] [mysql s3]", "ran with [mysql s3]"),
    ] {
        let mut command = Command::new("bash");
        lab.prepare(command.arg("leasehold").args(needs));
        let done =
            Process::of(command.env("PATH", &path).env("CARGO_TARGET_DIR", "target")).finish();
        assert_eq!(
            (done.stdout.trim(), done.code == Some(0)),
            (said, !said.is_empty()),
            "{done:?}"
        );
        assert_eq!(lab.wait_for("builds").replace('\n', " "), builds);
        fs::remove_file(lab.path("builds")).unwrap();
    }
}

/// `./test` builds the program without the store, and `./test --all` with it.
#[test]
fn the_program_names_the_feature_that_its_store_needs() {
    let url = "s3://id:secret@bucket?endpoint=http://127.0.0.1:1";
    let feature = if cfg!(feature = "s3") { "" } else { "s3\n" };
    let lab = Lab::new();
    fs::write(lab.path("file"), format!("store = {url:?}")).unwrap();
    for (arguments, variable, expected) in [
        (&["ls", "--store", url][..], None, feature),
        (&["ls"], Some(url), feature),
        (&["ls", "--config", "file"], None, feature),
        (&["ls", "--config", "file"], Some("sqlite:"), ""),
        (&["run", "k", "--", "echo", "--store", url], None, ""),
        (&["--help"], None, ""),
    ] {
        let mut command = lab.leasehold(arguments);
        command.env(QUESTION, "1").env_remove("LEASEHOLD_STORE");
        let done = Process::of(command.envs(variable.map(|url| ("LEASEHOLD_STORE", url)))).finish();
        assert_eq!(
            (done.code, &*done.stdout, &*done.stderr),
            (Some(0), expected, ""),
            "{arguments:?}"
        );
    }
    let done = lab.run(&["ls", "--store", url]);
    assert_eq!(done.stderr.contains("the feature `s3`"), !feature.is_empty(), "{done:?}");
}
