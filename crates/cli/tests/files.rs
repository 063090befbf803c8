//! Small files as editors and shells save them.

use std::fs::{self, File};

use leasehold_testbed::{Etcd, Redis};

use crate::lab::{Lab, Process};

/// The text as `>` of Windows PowerShell writes it.
fn powershell(text: &str) -> Vec<u8> {
    let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn a_password_file_works_or_the_refusal_says_why() {
    let redis = Redis::options().password("sesame").start();
    let etcd = Etcd::options().password("sesame").start();
    let lab = Lab::new();
    let file = lab.path("password");
    let ls = |server: &str, saved: &[u8]| {
        fs::write(&file, saved).unwrap();
        lab.run(&["ls", "--store", &format!("{server}?password_file={}", file.display())])
    };
    for server in [
        format!("redis://127.0.0.1:{}", redis.port()),
        format!("etcd://root@127.0.0.1:{}", etcd.ports()[0]),
    ] {
        for saved in [b"\xef\xbb\xbfsesame\r\n".to_vec(), powershell("sesame\n  \n")] {
            let done = ls(&server, &saved);
            assert_eq!(done.code, Some(0), "{done:?}");
        }
        let done = ls(&server, b"s\0e\0s\0a\0m\0e\0");
        assert!(done.code == Some(64) && done.stderr.contains("byte order mark"), "{done:?}");
        for (saved, says) in [
            ("sesame  \n", "whitespace"),
            ("# main\nsesame\n", "several lines"),
            ("sesame # main\n", "a comment"),
            ("\"sesame\"\n", "quotes"),
        ] {
            let done = ls(&server, saved.as_bytes());
            assert_eq!(done.code, Some(77), "{done:?}");
            assert!(done.stderr.contains(&format!("{} has {says}", file.display())), "{done:?}");
            assert!(!done.stderr.contains("sesame"), "{done:?}");
        }
    }
    redis.cli(&["CONFIG", "SET", "requirepass", "sesame  "]);
    let done = ls(&format!("redis://127.0.0.1:{}", redis.port()), b"sesame  \n");
    assert_eq!(done.code, Some(0), "a password may end with a blank: {done:?}");
}

#[test]
fn certificates_settings_and_tokens_may_be_utf16() {
    let redis = Redis::options().client_certificates().start();
    let (lab, made) = (Lab::new(), redis.certificates());
    let saved = |name: &str, text: &str| {
        fs::write(lab.path(name), powershell(text)).unwrap();
        lab.path(name).display().to_string()
    };
    let [ca, cert, key] = [("ca", made.ca()), ("cert", made.client()), ("key", made.client_key())]
        .map(|(name, path)| saved(name, &fs::read_to_string(path).unwrap()));
    let url = format!("{}?ca={ca}&cert={cert}&key={key}", redis.tls_url());
    let config = saved("config.toml", &format!("store = {url:?}\n"));
    let leasehold = |verb: &[&str]| {
        let mut command = lab.leasehold(verb);
        command.env_remove("LEASEHOLD_STORE").env("LEASEHOLD_CONFIG", &config);
        command
    };
    let held = Process::of(&mut leasehold(&["acquire", "k", "--ttl=30s"])).finish();
    assert!(redis.holder("k").is_some(), "{held:?}");
    let token = saved("token", &format!("{}\n", held.json()["token"].as_str().unwrap()));
    let mut release = leasehold(&["release", "k", "--token", "-"]);
    let done = Process::of(release.stdin(File::open(token).unwrap())).finish();
    assert_eq!(done.code, Some(0), "{done:?}");
}

#[test]
fn an_endless_file_is_refused_with_the_limit() {
    let redis = Redis::options().tls().start();
    let (lab, tls) = (Lab::new(), redis.tls_url());
    let client = redis.certificates().client();
    for arguments in [
        "ls --config /dev/zero".to_owned(),
        format!("ls --store {tls}?ca=/dev/zero"),
        format!("ls --store {tls}?ca={0}&cert={0}&key=/dev/zero", client.display()),
        format!("ls --store {}?password_file=/dev/zero", redis.url()),
        "release k --token -".to_owned(),
        #[cfg(feature = "serve")]
        "serve --listen 127.0.0.1:0 --tokens /dev/zero".to_owned(),
    ] {
        let mut command = lab.leasehold(&arguments.split(' ').collect::<Vec<_>>());
        let done = Process::of(command.stdin(File::open("/dev/zero").unwrap())).finish();
        assert!(matches!(done.code, Some(64 | 78)), "{arguments}: {done:?}");
        assert!(done.stderr.contains("exceeds the limit of 4 MiB"), "{arguments}: {done:?}");
    }
}
