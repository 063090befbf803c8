//! The program shows no part of a password, wherever the store is named and whatever is wrong.

use crate::lab::{Lab, Process};

/// The passwords contain characters that end a part of a URL, digits that look like a port, and
/// characters outside of ASCII.
const PASSWORDS: &[&str] =
    &["9Xk/Qz7W", "XkQz?7W9", "XkQz#7W9", "14/8XkQz", "Xk@Qz/7W9", "Xk:Qz,7W9", "Ωk漢🔑7W9"];

/// Nobody listens on port 1.
const URLS: &[&str] = &[
    "redis://default:{}@127.0.0.1:1/0?timeout=50ms",
    "redis+unix:///nowhere.sock?user=u&password={}",
    "redis+sentinel://127.0.0.1:1/g?sentinel_password={}&timeout=50ms",
    "redlock://:{}@127.0.0.1:1,127.0.0.1:2,127.0.0.1:3?timeout=50ms",
    "postgres://u:{}@127.0.0.1:1/db",
    "etcd://u:{}@127.0.0.1:1?timeout=50ms",
    "zookeeper://u:{}@127.0.0.1:1",
    "mysql://u:{}@127.0.0.1:1/db",
    "mongodb://u:{}@127.0.0.1:1/db?timeout=100ms",
    "dynamodb://u:{}@locks?endpoint=http://127.0.0.1:1",
    "nosuch://u:{}@h",
    "u:{}@h",
];

/// Returns four successive characters of the password that the text shows.
fn shown(text: &str, password: &str) -> Option<String> {
    let letters: Vec<char> = password.chars().collect();
    letters.windows(4).map(String::from_iter).find(|part| text.contains(part))
}

#[test]
fn no_way_to_name_a_store_shows_its_password() {
    let lab = Lab::new();
    let file = lab.path("config.toml");
    let file = file.to_str().unwrap();
    for (at, url) in URLS.iter().enumerate() {
        for (nth, password) in PASSWORDS.iter().enumerate() {
            let url = url.replace("{}", password);
            std::fs::write(file, format!("store = {url:?}\n")).unwrap();
            // Each URL and each password is tried with each verb and each way of naming the store,
            // but not in all combinations.
            let verb: &[&str] = match (at + nth) % 4 {
                0 => &["doctor", "-vvv"],
                1 => &["run", "k", "--try", "-vvv", "--", "true"],
                2 => &["demo"],
                _ => &["ls", "-vvv"],
            };
            let mut command = match nth % 3 {
                0 => lab.leasehold(&[&[verb[0], "--store", &url], &verb[1..]].concat()),
                1 => lab.leasehold(&[&[verb[0], "--config", file], &verb[1..]].concat()),
                _ => lab.leasehold(verb),
            };
            match nth % 3 {
                1 => command.env_remove("LEASEHOLD_STORE"),
                2 => command.env("LEASEHOLD_STORE", &url),
                _ => &mut command,
            };
            let done = Process::of(&mut command).finish();
            assert_ne!(done.code, Some(0), "{url}: {done:?}");
            let said = format!("{}{}", done.stdout, done.stderr);
            assert_eq!(shown(&said, password), None, "{verb:?} {url} said {said}");
        }
    }
}

#[test]
fn a_broken_configuration_file_is_not_quoted() {
    let lab = Lab::new();
    let file = lab.path("config.toml");
    for text in [
        "store = \"redis://u:XkQz7W9@h",
        "store = redis://u:XkQz7W9@h",
        "store = ['redis://u:XkQz7W9@h']",
        "store = { url = 'redis://u:XkQz7W9@h' }",
        "'redis://u:XkQz7W9@h' = 1",
        "redis://u:XkQz7W9@h",
    ] {
        std::fs::write(&file, text).unwrap();
        let done = lab.run(&["ls", "--config", file.to_str().unwrap()]);
        assert_eq!(done.code, Some(78), "{text}: {done:?}");
        assert_eq!(shown(&done.stderr, "XkQz7W9"), None, "{text}: {done:?}");
    }
}

#[test]
fn a_password_leaves_the_process_list() {
    let redis = leasehold_testbed::Redis::start();
    redis.cli(&["ACL", "SETUSER", "u", "on", ">XkQz7W9", "~*", "&*", "+@all"]);
    let (lab, url) = (Lab::new(), format!("redis://u:XkQz7W9@127.0.0.1:{}", redis.port()));
    let joined = format!("--store={url}");
    for flags in [&["--store", &url][..], &[joined.as_str()]] {
        let holder = lab.start_holding(flags, "env > seen; started; sleep 1000");
        let line = std::fs::read_to_string(format!("/proc/{}/cmdline", holder.id())).unwrap();
        let seen = lab.wait_for("seen");
        assert!(line.contains("--store") && seen.contains("redis://u@"), "{line} {seen}");
        assert_eq!(shown(&(line + &seen), "XkQz7W9"), None);
        holder.signal("TERM");
        holder.finish();
    }
}
