//! The three examples shown below each subcommand's help.

/// Returns a subcommand's examples, one per line.
pub(super) fn of(verb: &str) -> Option<&'static str> {
    let all = EXAMPLES.trim_end().split("\n\n");
    all.filter_map(|some| some.split_once(":\n")).find(|(name, _)| *name == verb).map(|(_, of)| of)
}

const EXAMPLES: &str = include_str!("examples.txt");

#[cfg(all(test, feature = "serve", feature = "cron"))]
mod tests {
    use std::fs;
    use std::path::Path;
    use std::process::{Command, Stdio};

    use super::*;

    /// A fake `leasehold` that records its arguments and runs the command after `--`.
    const PROGRAM: &str = r#"#!/bin/sh
line=$(printf '%s\t' "$@"); printf '%s\n' "$line" >> "$HOME/notes"
while [ $# -gt 0 ]; do [ "$1" = -- ] && { shift; exec "$@"; }; shift; done
"#;

    /// Creates the files and directories that the examples need. A shell does this, because a file
    /// that the test had open could leak into another test's child process and then fail to
    /// execute.
    const FILES: &str = r#"
printf %s "$PROGRAM" > leasehold; echo '#!/bin/sh' > a.sh; chmod +x leasehold a.sh
ln -s /bin/sh sh; touch token new-state.json
mkdir -p .zfunc .config/fish/completions .local/share/bash-completion/completions
"#;

    fn home() -> tempfile::TempDir {
        let home = tempfile::tempdir().unwrap();
        let mut files = Command::new("sh");
        files.args(["-ec", FILES]).env("PROGRAM", PROGRAM).current_dir(home.path());
        assert!(files.status().unwrap().success());
        home
    }

    /// Runs an example, and parses the arguments of each `leasehold` call in it.
    fn expect_understood(home: &Path, example: &str) {
        let notes = home.join("notes");
        fs::write(&notes, "").unwrap();
        // Restrict `PATH`, because the examples need no other programs to reach `leasehold`.
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", example]).current_dir(home).stdin(Stdio::null());
        shell.env_clear().envs([("HOME", home), ("PATH", home)]);
        shell.envs([("fence", "42"), ("token", "t"), ("USER", "u"), ("PIPELINE", "7")]);
        shell.output().unwrap();
        let written = fs::read_to_string(&notes).unwrap();
        assert_eq!(written.lines().count(), example.matches("leasehold ").count(), "{example}");
        for line in written.lines() {
            let words = line.trim_end_matches('\t').split('\t');
            let read = crate::args::command()
                .try_get_matches_from(std::iter::once("leasehold").chain(words));
            assert!(read.is_ok(), "{example}\n{}", read.unwrap_err());
        }
    }

    #[test]
    fn the_program_understands_every_example() {
        let home = home();
        for example in EXAMPLES.lines().filter(|line| line.starts_with(' ')) {
            expect_understood(home.path(), example);
        }
    }

    #[test]
    fn the_program_understands_the_commands_of_the_manual() {
        let home = home();
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let read = |page| fs::read_to_string(root.join(page)).unwrap();
        let page = ["README.md", "docs/commands.md"].map(read).concat();
        // Every second part is in backticks. Two words, as in `leasehold run`, only name a
        // subcommand.
        let quoted = page.split('`').skip(1).step_by(2);
        let commands = quoted.filter(|text| {
            let words = text.split(' ').count();
            text.starts_with("leasehold ") && words > 2 && !text.contains("help")
        });
        let commands: Vec<&str> = commands.collect();
        assert!(commands.len() > 10, "{commands:?}");
        for command in commands {
            expect_understood(home.path(), command);
        }
    }
}
