//! `leasehold completions`: generates shell completion scripts.
//!
//! `clap_complete` would offer leasehold's flags for the command after `--`. The bash, zsh and fish
//! scripts are therefore patched to use that command's own completions.

use clap_complete::Shell;

use crate::args;
use crate::exit::{self, Outcome};
use crate::output::Output;

/// The first line of the bash and zsh functions, after which the patches below are inserted.
const FUNCTION_HEADER: &str = "_leasehold() {\n";

/// `_command_offset` comes from the bash-completion package.
const BASH: &str = r#"    local at
    for ((at = 2; at < COMP_CWORD; at++)); do
        [[ ${COMP_WORDS[at]} == -- ]] || continue
        if declare -F _command_offset >/dev/null; then
            _command_offset $((at + 1))
        elif ((at + 1 == COMP_CWORD)); then
            COMPREPLY=($(compgen -c -- "$2"))
        fi
        return
    done

"#;

const ZSH: &str = "    local at=${words[(i)--]}
    if ((at < CURRENT)); then
        shift at words
        ((CURRENT -= at))
        _normal
        return
    fi

";

/// Appended to the fish script.
const FISH: &str = "
function __fish_leasehold_command
    set -l words (commandline -opc)
    set -e words[1..(contains -i -- -- $words)]
    complete -C (string join ' ' -- (string escape -- $words) (commandline -ct))
end
complete -c leasehold -n 'contains -- -- (commandline -opc)' -a '(__fish_leasehold_command)'
";

pub(crate) fn completions(shell: Shell, output: Output) -> exit::Result {
    // The zsh script offers no flags after KEY if a variadic argument can follow.
    let mut program = args::command().mut_subcommands(|verb| {
        verb.mut_args(|arg| if arg.is_last_set() { arg.num_args(1) } else { arg })
    });
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut program, "leasehold", &mut script);
    let script = String::from_utf8_lossy(&script);
    output.print(&match shell {
        Shell::Bash => script.replacen(FUNCTION_HEADER, &format!("{FUNCTION_HEADER}{BASH}"), 1),
        Shell::Zsh => script.replacen(FUNCTION_HEADER, &format!("{FUNCTION_HEADER}{ZSH}"), 1),
        Shell::Fish => format!("{script}{FISH}"),
        _ => script.into_owned(),
    })?;
    Ok(Outcome::OK)
}
