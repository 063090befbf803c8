//! Suggests the leasehold equivalents of other tools' subcommands and flags.

/// Advice for subcommands that users often guess. clap only compares spelling, so it would suggest
/// `slots` for `status`.
pub(super) const GUESSED_VERBS: [(&str, &str); 6] = [
    ("lock", "use `run` to run a command under a lock, or `acquire` to take a lock for a script"),
    ("unlock", "use `release` for a lock taken with `acquire`, or `break` to force any lock free"),
    ("status", "`ls` lists the locks, and `inspect` shows one of them"),
    ("list", "`ls` lists the locks"),
    ("show", "`inspect` shows a lock"),
    ("job", "`once` runs a job, and `jobs` lists the jobs"),
];

/// Returns advice for flags of `flock`, `consul lock` or another subcommand. Short flags may be
/// combined, as in `-xn`.
pub(super) fn flags(argument: &str, verb: &str) -> Option<String> {
    if argument.starts_with("--") {
        return flag(argument.split('=').next()?, verb);
    }
    // `-v` and `-q` are valid here too. A value may directly follow its flag, as in `-w10`.
    let letters = argument.strip_prefix('-')?.chars().filter(|letter| !"vq".contains(*letter));
    let letters = letters.take_while(char::is_ascii_alphabetic);
    let mut lines: Vec<_> =
        letters.map(|it| flag(&format!("-{it}"), verb)).collect::<Option<_>>()?;
    lines.dedup();
    // Real `flock` calls combine at most six flags, so a longer argument may be a key.
    (1..=6).contains(&lines.len()).then(|| lines.join("\n"))
}

fn flag(flag: &str, verb: &str) -> Option<String> {
    let waits_by_itself = match verb {
        "run" | "elect" | "acquire" => true,
        "once" | "limit" => false,
        _ => return None,
    };
    let is_no_wait = ["-n", "--nb", "--nonblock", "--nonblocking", "--no-wait", "--nowait"];
    let is_no_wait = is_no_wait.contains(&flag);
    let (has_lock, has_command) = (verb != "limit", verb != "acquire");
    Some(match flag {
        _ if is_no_wait && waits_by_itself => "`--try` does not wait for the lock".to_owned(),
        _ if is_no_wait || flag == "--try" => {
            format!("`{verb}` only waits if you pass --wait")
        }
        "-w" | "--timeout" => "`--wait 30s` waits for up to 30 seconds".to_owned(),
        "-c" | "--command" if has_command => {
            format!(
                "to run a shell command line, start a shell: leasehold {verb} KEY -- sh -c 'LINE'"
            )
        }
        _ if !has_lock => return None,
        "-s" if ["run", "acquire"].contains(&verb) => {
            "`--shared` shares the lock with other callers that pass it".to_owned()
        }
        "-s" | "--shared" => "only `run` and `acquire` support `--shared`".to_owned(),
        "-x" | "-e" | "--exclusive" => format!("remove {flag}: locks are exclusive by default"),
        "-E" | "--conflict-exit-code" => "`--exit-code-busy 0 --exit-code-timeout 0` set the exit \
                                          code for a lock that is already held"
            .to_owned(),
        "-u" | "--unlock" => "`release` releases a lock taken with `acquire`".to_owned(),
        "-o" | "--close" => format!("remove {flag}: commands never inherit the lock"),
        "-F" | "--no-fork" => {
            format!("remove {flag}: leasehold must keep running to renew the lock")
        }
        "--fcntl" => format!("remove {flag}: the lock is kept in the store"),
        _ => return None,
    })
}
