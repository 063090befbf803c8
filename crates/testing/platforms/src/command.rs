//! The command that tests run under a lock, because the platforms have no shell in common. It uses
//! files in its working directory.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::process::{Command, Stdio, exit};
use std::thread::sleep;
use std::time::Duration;

use leasehold_system::process::parent_id;
use leasehold_system::signal::{ENDING, Listener};

/// Keeps a leaked process from outliving the tests for long.
const MAX_LIFETIME: Duration = Duration::from_mins(3);
const SHORT_DELAY: Duration = Duration::from_millis(20);

fn main() -> io::Result<()> {
    let words: Vec<_> = std::env::args().skip(1).collect();
    match words.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["exit", code] => exit(code.parse().expect("a number")),
        ["tell", ref rest @ ..] => {
            println!("{rest:?} {:?}", std::env::var("LEASEHOLD_KEY"));
            eprintln!("to stderr");
            io::copy(&mut io::stdin(), &mut io::stdout())?;
        }
        // Records its fencing token, and fails if another process does so concurrently.
        ["alone"] => {
            let inside = File::create_new("inside")?;
            let fence = std::env::var("LEASEHOLD_FENCE").expect("a fencing token");
            writeln!(File::options().create(true).append(true).open("fences")?, "{fence}")?;
            sleep(SHORT_DELAY);
            drop(inside);
            fs::remove_file("inside")?;
        }
        // Keeps running alongside an orphaned grandchild.
        ["family"] => {
            fs::write("guardian", parent_id().to_string())?;
            again(&["leave", "grandchild"]).status()?;
            live("child", false)?;
        }
        ["leave", name] => {
            again(&["live", name]).spawn()?;
            while !fs::exists(format!("{name}.ready"))? {
                sleep(SHORT_DELAY);
            }
        }
        ["live", name] => live(name, false)?,
        ["polite", name] => live(name, true)?,
        // Presses Ctrl-C at its console, and exits with 0 when the key arrives.
        #[cfg(windows)]
        ["interrupted"] => {
            std::thread::spawn(|| {
                while !fs::exists("it.ready").unwrap_or(true) {
                    sleep(SHORT_DELAY);
                }
                leasehold_system::control::press_ctrl_c().expect("it has a console");
            });
            live("it", true)?;
        }
        // Fails if any of these processes is still running.
        ["dead", ref names @ ..] => {
            for name in names {
                File::options().write(true).open(name)?.try_lock()?;
            }
        }
        _ => exit(2),
    }
    Ok(())
}

fn again(words: &[&str]) -> Command {
    let mut command = Command::new(std::env::current_exe().expect("the program has a path"));
    command.args(words).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command
}

/// Keeps the file `name` locked to show that this process is running. It only exits on a
/// termination signal if `is_polite` is set.
#[tokio::main(flavor = "current_thread")]
async fn live(name: &str, is_polite: bool) -> io::Result<()> {
    let file = File::create(name)?;
    file.lock()?;
    let mut listener = Listener::new(&ENDING)?;
    fs::write(format!("{name}.ready"), "")?;
    let asked = std::future::poll_fn(|context| listener.poll(context));
    tokio::select! {
        _ = asked, if is_polite => fs::write(format!("{name}.asked"), ""),
        () = tokio::time::sleep(MAX_LIFETIME) => Ok(()),
    }
}
