//! The gateway as a service of systemd.

use std::ffi::OsStr;
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use crate::lab::{Lab, Process};

#[test]
fn systemd_learns_when_the_gateway_is_ready_and_alive() {
    let lab = Lab::new();
    let path = lab.path("notify");
    is_told(&lab, &UnixDatagram::bind(&path).unwrap(), path.as_ref());
}

#[cfg(target_os = "linux")]
#[test]
fn systemd_may_listen_in_the_abstract_namespace() {
    use std::os::linux::net::SocketAddrExt as _;
    use std::os::unix::net::SocketAddr;
    let lab = Lab::new();
    let name = lab.path("notify").display().to_string();
    let socket = UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(&name).unwrap());
    is_told(&lab, &socket.unwrap(), format!("@{name}").as_ref());
}

fn is_told(lab: &Lab, socket: &UnixDatagram, name: &OsStr) {
    socket.set_read_timeout(Some(Duration::from_mins(1))).unwrap();
    let told = || {
        let mut text = [0; 200];
        let length = socket.recv(&mut text).unwrap();
        String::from_utf8(text[..length].to_vec()).unwrap().trim().to_owned()
    };
    let mut command = lab.leasehold(&["serve", "--listen", "127.0.0.1:0"]);
    command.env("NOTIFY_SOCKET", name).env("WATCHDOG_USEC", "200000");
    let gateway = Process::of(&mut command);
    assert_eq!([told(), told(), told()], ["READY=1", "WATCHDOG=1", "WATCHDOG=1"]);
    gateway.signal("TERM");
    while told() != "STOPPING=1" {}
    assert_eq!(gateway.finish().code, Some(0));
}

/// systemd knows all settings of the units, and the gateway has few rights.
#[test]
fn the_units_are_valid() {
    let lab = Lab::new();
    let units = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tools/package");
    for name in ["leasehold.service", "leasehold-elect@.service"] {
        let unit = std::fs::read_to_string(units.join(name)).unwrap();
        // systemd would give up after five quick failures, and leave a fleet without a leader.
        assert!(unit.contains("\nStartLimitIntervalSec=0\n") && unit.contains("\nRestartSec=1s\n"));
        // The program is not installed on this machine.
        std::fs::write(lab.path(name), unit.replace("/usr/bin/leasehold", "/bin/true")).unwrap();
        let said = Command::new("systemd-analyze")
            .args(["verify", "--man=no"])
            .arg(lab.path(name))
            .output();
        let said = said.expect("systemd-analyze");
        let text = String::from_utf8_lossy(&said.stderr);
        let ours: Vec<_> = text.lines().filter(|line| line.contains(name)).collect();
        assert_eq!(ours, [""; 0], "{said:?}");
    }
    let path = lab.path("leasehold.service");
    let judging = ["security", "--offline=true", "--threshold=20"];
    let said = Command::new("systemd-analyze").args(judging).arg(path).output().unwrap();
    assert!(said.status.success(), "{}", String::from_utf8_lossy(&said.stdout));
}

/// The unit's comment tells the administrator where to read the token.
#[test]
fn the_unit_names_the_file_of_its_token() {
    let unit = include_str!("../../../../tools/package/leasehold.service");
    let after = |start: &str| unit.split_once(start).unwrap().1.split(['\n', ')']).next().unwrap();
    let (lab, port) = (Lab::new(), leasehold_testbed::Port::take());
    let state = lab.path(after("Environment=XDG_STATE_HOME=%S/"));
    let mut serve = lab.leasehold(&["serve", &format!("--listen=127.0.0.1:{}", port.number())]);
    let _gateway = Process::of(serve.env("XDG_STATE_HOME", state).env_remove("HOME"));
    let file = after("sudo cat /var/lib/").replace("7600", &port.number().to_string());
    assert_eq!(lab.wait_for(&file).len(), 64);
}

/// Otherwise each host's gateway would have its own locks.
#[test]
fn the_unit_does_not_start_without_a_store() {
    let unit = include_str!("../../../../tools/package/leasehold.service");
    let lab = Lab::new();
    let unit = unit.replace("%S", lab.path("").to_str().unwrap());
    let variables = unit.lines().filter_map(|it| it.strip_prefix("Environment=")?.split_once('='));
    // A gateway that accepted these settings would exit because its port is taken.
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let mut serve = lab.leasehold(&["serve", &format!("--listen={}", taken.local_addr().unwrap())]);
    let done = Process::of(serve.env_remove("LEASEHOLD_STORE").envs(variables)).finish();
    assert!(done.code == Some(78) && done.stderr.contains("needs a store"), "{done:?}");
}
