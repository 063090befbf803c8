//! Parses the command line and explains usage errors.

use std::ffi::OsString;
use std::io::Write as _;
use std::process::ExitCode;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Args as _, ColorChoice, Command, CommandFactory as _, FromArgMatches as _};
use leasehold::internal::input::shown;

use super::{AcquireArgs, Args, Common, GrantArgs, LimitArgs, RunArgs, command, help, suggestions};
use crate::exit;

type WithFlags = fn(Command) -> Command;

/// The subcommands that scripts call frequently, which get a fast path.
const FAST_PATH_VERBS: [(&str, WithFlags); 6] = [
    ("run", RunArgs::augment_args),
    ("limit", LimitArgs::augment_args),
    ("acquire", AcquireArgs::augment_args),
    ("renew", GrantArgs::augment_args),
    ("release", GrantArgs::augment_args),
    ("check", GrantArgs::augment_args),
];

/// The subcommands that get advice on how to pass a command, each with its usage before `--`.
const VERBS_WITH_A_COMMAND: [&str; 7] = [
    "run KEY",
    "once KEY",
    "elect KEY",
    "limit KEY",
    "idempotent KEY",
    "partitions GROUP",
    "fence write FILE",
];

/// Parses the command line. `--color` is read separately, so that it also applies to usage errors.
pub(crate) fn parse() -> Result<Args, clap::Error> {
    let line: Vec<_> = std::env::args_os().collect();
    if let Some(args) = parse_fast_path(&line) {
        return Ok(args);
    }
    // Try without the help layout first, because only help and errors need it.
    if let Ok(matches) = Args::command().try_get_matches_from(&line) {
        return Args::from_arg_matches(&matches);
    }
    let mut given = line.iter().skip(1).take_while(|argument| *argument != "--");
    let mut colour = ColorChoice::Auto;
    while let Some(argument) = given.next() {
        let argument = argument.to_string_lossy();
        let value = match argument.strip_prefix("--color") {
            Some("") => given.next().map(|value| value.to_string_lossy().into_owned()),
            Some(value) => value.strip_prefix('=').map(str::to_owned),
            None => None,
        };
        colour = value.and_then(|value| value.parse().ok()).unwrap_or(colour);
    }
    let read = |line: &[OsString]| command().color(colour).try_get_matches_from(line);
    let matches = read(&line).or_else(|error| {
        if help::is_topic(&text_of(&error, ContextKind::InvalidSubcommand)) {
            let with_topics = command().color(colour).subcommands(help::topics());
            // clap returns a help page as an error. A topic without `help` is a usage error.
            let page = with_topics.try_get_matches_from(&line).err();
            let page = page.filter(|page| page.kind() != ErrorKind::UnknownArgument);
            return Err(page.unwrap_or(error));
        }
        let Some(line) = with_endless_wait(&line) else { return Err(error) };
        read(&line).map_err(|other| {
            // Choose the more useful error. For `KEY --wait 5` that is the invalid duration, and
            // for `--wait KEY --nonsense` it is the unknown flag.
            let is_stray = other.kind() == ErrorKind::UnknownArgument
                && !text_of(&other, ContextKind::InvalidArg).starts_with('-');
            let is_wait = text_of(&error, ContextKind::InvalidArg).starts_with("--wait [");
            if is_wait && !is_stray { other } else { error }
        })
    })?;
    Args::from_arg_matches(&matches)
}

/// Rewrites `--wait` as `--wait=forever` where its value is optional, because clap reads the key in
/// `once --wait KEY` as a duration. These subcommands take one key, so at most one reading is
/// valid.
fn with_endless_wait(line: &[OsString]) -> Option<Vec<OsString>> {
    verb_of(line).filter(|verb| ["once", "limit"].contains(&verb.as_str()))?;
    let at = line.iter().take_while(|given| *given != "--").position(|given| given == "--wait")?;
    let mut line = line.to_vec();
    line[at] = "--wait=forever".into();
    Some(line)
}

/// Finds the subcommand in an invalid command line. Global options may precede it.
fn verb_of(line: &[OsString]) -> Option<String> {
    let matches = command().ignore_errors(true).try_get_matches_from(line).ok()?;
    matches.subcommand_name().map(str::to_owned)
}

fn text_of(error: &clap::Error, what: ContextKind) -> String {
    match error.get(what) {
        Some(ContextValue::String(text)) => text.clone(),
        _ => String::new(),
    }
}

/// Formats an argument for a message, hiding a misplaced URL that contains a password.
fn redacted(argument: &str) -> String {
    if leasehold::stores::has_password(argument) { "URL".to_owned() } else { shown(argument) }
}

/// Builds the flags of only one subcommand, because building all of them takes a millisecond,
/// longer than acquiring a lock. Returns `None` for other subcommands and for errors, whose
/// explanation may need the full definition.
fn parse_fast_path(line: &[OsString]) -> Option<Args> {
    let given = line.get(1)?;
    let (name, with_flags) = FAST_PATH_VERBS.into_iter().find(|(name, _)| given == name)?;
    let program = Common::augment_args(Command::new("leasehold"));
    let program = program.subcommand(with_flags(Command::new(name)));
    Args::from_arg_matches(&program.try_get_matches_from(line).ok()?).ok()
}

/// Prints a clap error and returns the exit code. Help and version succeed, and usage errors get
/// the sysexits.h code instead of clap's.
pub(crate) fn explain(mut error: clap::Error) -> ExitCode {
    let advice = advice(&mut error);
    for what in [ContextKind::InvalidArg, ContextKind::InvalidValue, ContextKind::InvalidSubcommand]
    {
        let given = text_of(&error, what);
        if redacted(&given) != given {
            error.insert(what, ContextValue::String(redacted(&given)));
            // clap's tips would repeat the argument.
            error.remove(ContextKind::Suggested);
        }
    }
    // Ignore write errors, which mean that nobody is reading.
    if error.use_stderr() && error.kind() != ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand {
        // Identify the program, because a log may mix output from several.
        let _ = write!(std::io::stderr(), "leasehold: ");
    }
    let _ = error.print();
    if let Some(advice) = advice {
        let _ = writeln!(std::io::stderr(), "\n{advice}");
    }
    if !error.use_stderr() {
        return ExitCode::SUCCESS;
    }
    let is_given = |argument: &str| std::env::args_os().any(|given| given == argument);
    if is_given("acquire") && is_given("--shell") {
        // As in `main`, print a failing command, because `eval` succeeds on empty output.
        let _ = writeln!(std::io::stdout(), "(exit {})", exit::USAGE);
    }
    if is_given("jobs") && is_given("--nagios") {
        let _ = writeln!(std::io::stdout(), "JOBS UNKNOWN - bad usage; see leasehold jobs --help");
        return ExitCode::from(exit::PLUGIN_UNKNOWN);
    }
    ExitCode::from(exit::USAGE)
}

/// Explains mistakes that clap's tips do not cover: another tool's subcommand or flag, and a
/// misplaced command or key.
fn advice(error: &mut clap::Error) -> Option<String> {
    if let Some(ContextValue::String(verb)) = error.get(ContextKind::InvalidSubcommand)
        && let Some((_, advice)) =
            suggestions::GUESSED_VERBS.iter().find(|(other, _)| other == verb)
    {
        error.remove(ContextKind::SuggestedSubcommand);
        error.remove(ContextKind::Suggested);
        return Some((*advice).to_owned());
    }
    let line: Vec<_> = std::env::args_os().collect();
    if error.kind() == ErrorKind::InvalidSubcommand
        && (line.iter().any(|argument| argument == "help")
            || help::is_topic(&text_of(error, ContextKind::InvalidSubcommand)))
    {
        return Some(format!("`help` takes a subcommand or a topic:\n{}", help::index()));
    }
    if error.kind() != ErrorKind::UnknownArgument {
        return None;
    }
    let (verb, stray) = (verb_of(&line), text_of(error, ContextKind::InvalidArg));
    // clap only reports the start of `-xn` or `--timeout=5`. Arguments may not be valid UTF-8.
    let mut arguments = line.iter().skip(1).filter_map(|argument| argument.to_str());
    let is_in = |whole: &&str| match stray.strip_prefix('-') {
        Some(letter) if !letter.starts_with('-') => whole
            .strip_prefix('-')
            .is_some_and(|it| it.trim_start_matches(['v', 'q']).starts_with(letter)),
        _ => whole.split('=').next() == Some(&stray),
    };
    let whole = arguments.find(is_in).unwrap_or(&stray);
    if let Some(advice) = suggestions::flags(whole, verb.as_deref().unwrap_or("run"))
        && !may_be_the_key(whole)
    {
        error.remove(ContextKind::SuggestedArg);
        error.remove(ContextKind::Suggested);
        let first = "put the subcommand first: leasehold run KEY -- CMD\n";
        return Some(format!("{}{advice}", if verb.is_none() { first } else { "" }));
    }
    // `fence` has other subcommands, which take no command.
    let verb = verb.filter(|verb| verb != "fence" || line.iter().any(|it| it == "write"))?;
    let usage = VERBS_WITH_A_COMMAND.iter().find(|it| it.split(' ').next() == Some(&verb))?;
    // In `run -x -- CMD`, the key is parsed as a flag.
    if stray.starts_with('-') {
        let is_flag = error.get(ContextKind::SuggestedArg).is_some() || !may_be_the_key(whole);
        // clap would suggest putting the key after `--`, where the command belongs.
        error.remove(ContextKind::Suggested);
        let whole = redacted(whole);
        let advice = format!("if {whole} is a key, add a prefix to it, such as job/{whole}");
        return (!is_flag).then_some(advice);
    }
    // In `run KEY CMD`, CMD's arguments would be parsed as leasehold's flags.
    let stray = redacted(&stray);
    let advice = format!("put the command after --: leasehold {usage} -- {stray} …");
    (!line.iter().any(|argument| argument == "--")).then_some(advice)
}

/// Whether the key would be missing without this argument.
fn may_be_the_key(argument: &str) -> bool {
    let mut others: Vec<_> = std::env::args_os().collect();
    let Some(at) = others.iter().position(|other| other == argument) else { return false };
    others.remove(at);
    let Err(error) = command().try_get_matches_from(others) else { return false };
    let missing = error.get(ContextKind::InvalidArg);
    let is_key = |name: &String| ["<KEY>", "<NAME>", "<GROUP>"].contains(&name.as_str());
    matches!(missing, Some(ContextValue::Strings(missing)) if missing.iter().any(is_key))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frequent_verbs_are_read_as_among_all_verbs() {
        for line in [
            "run nightly --wait 5m -v --store memory: -- ./report.sh --store other",
            "run tenant/1 --and pool:slots=20 --shared --try --color never -- ./import.sh",
            "limit api --rate 100/s --wait -- curl",
            "acquire deploy --ttl 10m --shell",
            "renew deploy --token - --json",
            "release deploy -q",
            "check deploy --system",
        ] {
            let line: Vec<_> = format!("leasehold {line}").split(' ').map(OsString::from).collect();
            let among_all = command().try_get_matches_from(&line).unwrap();
            let among_all = Args::from_arg_matches(&among_all).unwrap();
            let alone = parse_fast_path(&line).unwrap();
            assert_eq!(format!("{alone:?}"), format!("{among_all:?}"));
        }
    }
}
