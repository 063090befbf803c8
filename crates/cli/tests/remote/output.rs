//! The same store looks the same through a gateway, and anything unsupported says so.

use crate::lab::{LONG_PERIOD, Lab};

/// Replaces the store's name, and each number or duration, because time passes between two calls.
fn timeless(text: &str, store: &str) -> String {
    // A gateway on a stalled machine warns that it could not read all queues in time.
    let lines =
        text.split_inclusive('\n').filter(|line| !line.contains("could not read all queues"));
    let text = lines.collect::<String>().replace(store, "STORE");
    let words = text.split_inclusive([' ', ',', ':', '\n']);
    let is_number = |word: &str| word.contains(|c: char| c.is_ascii_digit());
    // The widths of columns and the timeline depend on the numbers.
    let words = words.filter(|word| *word != " " && !word.contains(['|', '=', '>']));
    words.map(|word| if is_number(word) { "N " } else { word }).collect()
}

#[test]
fn operators_see_the_same_as_in_the_store() {
    let lab = Lab::new();
    let setup: [&[&str]; 12] = [
        &["acquire", "a/b c?", "--ttl=10m", "--note=held", "--sequence=7"],
        &["acquire", "broken", "--ttl=10m", "--slots=3", "--units=2"],
        &["break", "broken", "--yes", "--reason=stuck"],
        &["freeze", "frozen", "--reason=audit", "--for=1h"],
        &["once", "done", "--every", LONG_PERIOD, "--", "true"],
        &["once", "failed", "--version=v1", "--", "false"],
        &["retry", "failed", "--reason=fixed"],
        &["once", "failed", "--version=v1", "--", "false"],
        &["once", "paused", "--version=v1", "--", "true"],
        &["pause", "paused", "--reason=later"],
        &["idempotent", "id", "--", "sh", "-c", "echo charged >$LEASEHOLD_RESULT"],
        &["limit", "rate", "--rate=1/d"],
    ];
    let gateway = lab.gateway(&[]);
    for arguments in setup {
        let done = lab.run_through(&gateway.url(), arguments);
        assert!(matches!(done.code, Some(0 | 1 | 69)), "{arguments:?}: {done:?}");
    }
    // The gateway writes the history in the background, and finishes that before it exits.
    gateway.process.terminate();
    crate::lab::eventually("the gateway's exit", || (!gateway.process.is_running()).then_some(()));
    let gateway = lab.gateway(&[]);
    let reports: [&[&str]; 13] = [
        &["ls"],
        &["ls", "--long"],
        &["ls", "nothing"],
        &["inspect", "a/b c?"],
        &["inspect", "id"],
        &["why", "a/b c?"],
        &["why", "frozen"],
        &["jobs", "--check"],
        &["history", "broken"],
        &["history", "failed"],
        &["history", "done", "--since=1h"],
        &["history"],
        &["history", "--since=1h"],
    ];
    let json = reports.map(|arguments| [arguments, &["--json"]].concat());
    let others: [&[&str]; 8] = [
        &["jobs", "--nagios"],
        &["run", "frozen", "--try", "--", "true"],
        &["run", "--any=frozen,a/b c?", "--try", "--", "true"],
        &["once", "done", "--every", LONG_PERIOD, "--", "true"],
        &["once", "failed", "--version=v1", "--", "true"],
        &["once", "paused", "--version=v2", "--", "true"],
        &["once", "frozen", "--version=v1", "--", "true"],
        &["idempotent", "id", "--", "true"],
    ];
    for arguments in reports.into_iter().chain(json.iter().map(Vec::as_slice)).chain(others) {
        let [direct, remote] = [lab.store(), gateway.url()].map(|url| {
            let done = lab.run_through(&url, arguments);
            (done.code, timeless(&done.stdout, &url), timeless(&done.stderr, &url))
        });
        assert_eq!(direct, remote, "{arguments:?}");
    }
}

#[test]
fn a_long_list_is_read_in_pages() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let keys: Vec<_> = (0..210).map(|number| format!("k{number:03}")).collect();
    for key in &keys {
        gateway.take(key, 600_000);
    }
    assert_eq!(lab.run_through(&gateway.url(), &["ls"]).stdout, keys.join("\n") + "\n");
}

#[test]
fn what_needs_the_store_fails_before_any_request() {
    let lab = Lab::new();
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let unsupported: [&[&str]; 13] = [
        &["run", "k", "--demand=line", "--", "true"],
        &["acquire", "k", "--ttl=30s", "--no-history"],
        &["once", "k", "--version=1", "--note=n", "--", "true"],
        &["elect", "k", "--listen=127.0.0.1:0"],
        &["limit", "k", "--rate=1/s", "--peek"],
        &["why", "k", "--among=k"],
        &["history", "--set-budget=1MiB"],
        &["partitions", "k", "--count=2", "--", "true"],
        &["slots", "k"],
        &["watch", "k"],
        &["doctor"],
        &["demo"],
        &["serve"],
    ];
    for arguments in unsupported {
        let done = lab.run_through(&url, arguments);
        assert_eq!(done.code, Some(64), "{arguments:?}: {done:?}");
        assert!(done.stderr.contains("does not work through a gateway"), "{done:?}");
    }
    listener.set_nonblocking(true).unwrap();
    assert!(listener.accept().is_err(), "a request was sent");
}
