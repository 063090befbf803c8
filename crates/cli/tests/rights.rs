//! The rights on the page of each store are enough for every verb. The tests grant exactly the
//! rights that the pages list, word for word. They also take the first lock of each page.

use std::io::{BufRead as _, BufReader};

use crate::lab::{Finished, LEASEHOLD, Lab, eventually, signal, take_first_lock_at};
use crate::serve::gateway::in_time;
use leasehold_testbed::{Etcd, Postgres, Redis, ZooKeeper};
use serde_json::{Value, json};

/// The lines behind `prompt` in the section about permissions of a store's page.
pub(crate) fn commands<'a>(page: &'a str, prompt: &'a str) -> impl Iterator<Item = &'a str> {
    let (_, rest) = page.split_once("\n## Permissions\n").expect("the section");
    let section = rest.split("\n## ").next().expect("its text");
    section.lines().filter_map(move |line| line.strip_prefix(prompt))
}

/// Splits a command into words like a shell. The pages use single quotes only.
pub(crate) fn words(command: &str) -> Vec<&str> {
    let mut words = Vec::new();
    for (number, part) in command.split('\'').enumerate() {
        if number % 2 == 1 {
            words.push(part);
        } else {
            words.extend(part.split_whitespace());
        }
    }
    words
}

fn loopback(port: u16) -> String {
    format!("127.0.0.1:{port}")
}

/// A store that is used with the rights of one user.
pub(crate) struct Limited(pub(crate) Lab);

impl Limited {
    fn run(&self, verb: &str) -> Finished {
        self.0.run(&words(verb))
    }

    fn expect(&self, code: i32, verb: &str) -> Finished {
        let done = self.run(verb);
        assert_eq!(done.code, Some(code), "{verb}: {done:?}");
        done
    }

    /// Runs the verbs that work on every store.
    pub(crate) fn locks(&self) {
        self.expect(0, "run jobs/a --and jobs/b -- true");
        let grant = self.expect(0, "acquire jobs/a --ttl 30s --note x").json();
        let token = grant["token"].as_str().unwrap();
        self.expect(75, "run jobs/a --try -- true");
        self.expect(0, &format!("check jobs/a --token {token}"));
        self.expect(0, &format!("renew jobs/a --token {token}"));
        assert_eq!(self.expect(0, "ls jobs/").stdout, "jobs/a\n");
        assert!(self.expect(0, "inspect jobs/a").stdout.contains("held by"));
        self.expect(0, &format!("release jobs/a --token {token}"));
        self.expect(0, "acquire jobs/a --ttl 30s");
        self.expect(0, "break jobs/a --yes");
        let told = self.run("doctor jobs/");
        assert!(told.stdout.contains("test lock: open"), "{told:?}");
        self.expect(0, &format!("run jobs/f -- {LEASEHOLD} fence check jobs/f"));
        assert_eq!(self.first_event("jobs/w"), "free");
        let gateway = self.0.gateway(&[]);
        let grant = gateway.take("jobs%2Fg", 60_000);
        let hold = json!({ "token": grant["token"] });
        for verb in ["renew", "check"] {
            let reply = gateway.post(&format!("/v1/locks/jobs%2Fg/{verb}"), &hold);
            assert_eq!(reply.status, 200, "{verb}: {reply:?}");
        }
        assert_eq!(gateway.get("/v1/locks?prefix=jobs%2F").body["keys"], json!(["jobs/g"]));
        assert_eq!(gateway.release("jobs%2Fg", &grant["token"]), true);
    }

    /// The first event that `watch` tells. Then it is interrupted.
    fn first_event(&self, key: &str) -> String {
        let mut watch = self.0.leasehold(&["watch", key, "--json"]).spawn().unwrap();
        let mut line = String::new();
        BufReader::new(watch.stdout.take().unwrap()).read_line(&mut line).unwrap();
        signal(watch.id(), "INT");
        let done = watch.wait_with_output().unwrap();
        let event: Option<Value> = serde_json::from_str(&line).ok();
        event.unwrap_or_else(|| panic!("{done:?}"))["event"].as_str().unwrap().to_owned()
    }

    /// Runs the verbs that need records and shares.
    pub(crate) fn more(&self) {
        // It is not a danger that a user may use only some keys.
        let told = self.run("doctor");
        assert!(matches!(told.code, Some(0 | 1)), "{told:?}");
        self.expect(0, "run jobs/r --shared -- true");
        self.expect(0, "run jobs/s --slots 2 -- true");
        self.expect(0, "slots jobs/n 2");
        self.expect(0, "run jobs/n --slots stored -- true");
        self.expect(0, "elect jobs/e --as here -- true");
        self.expect(1, "leader jobs/e");
        // A limiter waits for a busy server for one second only.
        eventually("a permit", || {
            (self.run("limit jobs/l --rate 100/s").code == Some(0)).then_some(())
        });
        self.expect(0, "once jobs/o --every 24h -- true");
        let told = self.expect(0, "jobs").stdout;
        assert!(told.contains("jobs/o  done"), "{told:?}");
        self.expect(0, "pause jobs/o --reason repairs");
        self.expect(99, "once jobs/o --version 2 -- true");
        self.expect(0, "resume jobs/o");
        self.expect(0, "once jobs/o --version 2 -- true");
        self.expect(0, "forget jobs/o");
        assert_eq!(self.expect(0, "jobs").stdout, "");
        let gateway = self.0.gateway(&[]);
        let ask = |path: &str, body| {
            let reply = gateway.post(path, &body);
            assert_eq!(reply.status, 200, "{path}: {reply:?}");
            reply.body
        };
        let leader = ask("/v1/elections/jobs%2Fv/campaign", json!({ "ttl_ms": 60_000 }));
        ask("/v1/elections/jobs%2Fv/resign", json!({ "token": leader["token"] }));
        let run = ask("/v1/jobs/jobs%2Fp/begin", json!({ "version": "v1", "ttl_ms": 60_000 }));
        let turn = &run["turn"];
        let end = json!({ "token": turn["token"], "fence": turn["fence"], "ok": true });
        ask("/v1/jobs/jobs%2Fp/end", end);
        let rate = json!({ "rate": "100/s" });
        let taken = in_time(|| gateway.post("/v1/limits/jobs%2Fm/take", &rate));
        assert_eq!(taken.status, 200, "{taken:?}");
    }
}

#[test]
fn the_listed_rights_of_redis_suffice_for_every_verb() {
    let redis = Redis::start();
    let page = include_str!("../../stores/redis/README.md");
    take_first_lock_at(page, "localhost:6379", &loopback(redis.port()));
    for command in commands(page, "$ redis-cli ") {
        redis.cli(&words(command));
    }
    let limited = Limited(Lab::patient(redis.url_as("app", "secret")));
    limited.locks();
    limited.more();
}

#[test]
fn the_listed_rights_of_redlock_suffice_for_every_verb() {
    let servers = Redis::options().start_quorum(3);
    // sleep: servers that have just started together abstain, which fails an inspection.
    std::thread::sleep(std::time::Duration::from_secs(3));
    let page = include_str!("../../stores/redlock/README.md");
    let hosts: Vec<_> = servers.iter().map(|server| loopback(server.port())).collect();
    take_first_lock_at(page, "redis-1,redis-2,redis-3", &hosts.join(","));
    for (server, command) in
        servers.iter().flat_map(|server| commands(page, "$ redis-cli ").map(move |it| (server, it)))
    {
        server.cli(&words(command));
    }
    let url = servers.url().replace("redlock://", "redlock://app:secret@");
    Limited(Lab::patient(url)).locks();
}

#[test]
fn the_first_lock_on_the_page_of_shards_is_granted() {
    let servers = [Redis::start(), Redis::start()];
    let hosts = servers.each_ref().map(|server| loopback(server.port()));
    let page = include_str!("../../leasehold/src/stores/shard.md");
    take_first_lock_at(page, "locks-1,redis://locks-2", &hosts.join(",redis://"));
}

#[test]
fn the_listed_rights_of_postgresql_suffice_for_every_verb() {
    let server = Postgres::options().durable().start();
    // The role of the tests owns the database, so another role is needed.
    server.psql("CREATE ROLE guest LOGIN PASSWORD 'secret'");
    server.psql(&leasehold::stores::postgres::setup_sql("leasehold", &[""; 0]).unwrap());
    let page = include_str!("../../stores/postgres/README.md");
    for command in commands(page, "$ psql -qc ") {
        server.psql(&words(command)[0].replace(" TO app", " TO guest"));
    }
    let host = loopback(server.port());
    server.psql("CREATE DATABASE shop OWNER guest");
    take_first_lock_at(page, "app:secret@localhost:5432", &format!("guest:secret@{host}"));
    let limited = Limited(Lab::patient(server.url_as("guest", "secret", &host, "locks")));
    limited.locks();
    limited.more();
}

#[test]
fn the_listed_rights_of_etcd_suffice_for_every_verb() {
    let etcd = Etcd::options().password("root-4711").start();
    let page = include_str!("../../stores/etcd/README.md");
    for command in commands(page, "$ etcdctl ") {
        etcd.ctl(&words(command));
    }
    let address = format!("app:secret@{}", loopback(etcd.ports()[0]));
    take_first_lock_at(page, "localhost:2379", &address);
    let limited = Limited(Lab::patient(etcd.url_as("app:secret@", etcd.ports())));
    limited.locks();
    limited.more();
}

#[test]
fn the_listed_rights_of_zookeeper_suffice_for_every_verb() {
    let server = ZooKeeper::start();
    let page = include_str!("../../stores/zookeeper/README.md");
    take_first_lock_at(page, "localhost:2181", &server.hosts());
    let mut commands: Vec<&str> = commands(page, "$ zkCli.sh ").collect();
    assert!(!commands.is_empty(), "the page has a command");
    // Nobody else has a right outside of the chroot.
    commands.push("setAcl / digest:nobody:71poADy2r/UDB9Py40TEYw5liC8=:cdrwa");
    let _ = server.cli(&commands);
    let url = format!("zookeeper://app:secret@{}/apps", server.hosts());
    let limited = Limited(Lab::patient(url));
    limited.locks();
    limited.more();
}

#[test]
#[cfg(feature = "mysql")]
fn the_listed_rights_of_mysql_suffice_for_every_verb() {
    use leasehold_testbed::Mysql;

    let page = include_str!("../../stores/mysql/README.md");
    for options in [Mysql::mariadb(), Mysql::version_9()] {
        let server = options.start();
        for command in commands(page, "$ mysql -e ") {
            server.sql(command.trim_matches('"'));
        }
        take_first_lock_at(page, "localhost:3306", &loopback(server.port()));
        let limited = Limited(Lab::patient(server.url_as("app", "secret")));
        limited.locks();
        limited.more();
    }
}

#[test]
#[cfg(feature = "mongodb")]
fn the_listed_rights_of_mongodb_suffice_for_every_verb() {
    let server = leasehold_testbed::Mongodb::start();
    let page = include_str!("../../stores/mongodb/README.md");
    server.follow(page, "Permissions");
    server.demand_logins();
    // The login takes long in a build without optimisation.
    let limited = Limited(Lab::patient(server.url_as("app", "secret") + "?timeout=10s"));
    limited.locks();
    limited.more();
    let address = format!("app:secret@{}", loopback(server.ports()[0]));
    take_first_lock_at(page, "localhost:27017", &address);
}
