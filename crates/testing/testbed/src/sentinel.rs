//! A primary, its replica, and three sentinels that watch over them.

use ::redis::{ConnectionAddr, RedisConnectionInfo};
use tempfile::TempDir;

use crate::missing::require;
use crate::port::{Port, hosts};
use crate::redis::{FAILURE_TIMEOUT_MS, Redis, RedisOptions};
use crate::resp;
use crate::server::{Server, Spec, until};

/// The sentinels' name for the group of servers.
const GROUP: &str = "locks";

/// The number of sentinels.
const SENTINELS: usize = 3;

/// A Redis primary, its replica, and the sentinels that fail over between them. All are killed on
/// drop or when the test process exits.
#[derive(Debug)]
pub struct RedisSentinel {
    // Dropped first, so that killing the servers does not trigger a failover.
    sentinels: Vec<Sentinel>,
    servers: [Redis; 2],
    options: RedisOptions,
}

#[derive(Debug)]
struct Sentinel {
    server: Server,
    port: Port,
    _home: TempDir,
}

impl RedisSentinel {
    /// Starts them, and waits until every sentinel knows the replica and the other sentinels.
    #[must_use]
    pub fn start(options: &RedisOptions) -> Self {
        let replicating = replicating(options.clone());
        let (primary, replica) = (replicating.clone().start(), replicating.start());
        let port = primary.port().to_string();
        replica.cli(&["REPLICAOF", "127.0.0.1", &port]);
        let sentinels = (0..SENTINELS).map(|_| Sentinel::start(primary.port(), options)).collect();
        let all = Self { sentinels, servers: [primary, replica], options: options.clone() };
        // Sentinels announce themselves every 2 s, starting after 2 s. Speed that up until they all
        // know each other.
        all.set_periods("100", "100");
        until(&all, "the sentinels know each other and the replica", || {
            let info = all.servers[0].cli(&["INFO", "replication"]);
            info.contains("state=online")
                && all.sentinels.iter().all(|sentinel| {
                    let known = sentinel.cli(&["SENTINEL", "MASTER", GROUP]);
                    has(&known, "num-slaves", "1")
                        && has(&known, "num-other-sentinels", "2")
                        && has(&known, "flags", "master")
                        && sentinel.cli(&["SENTINEL", "CKQUORUM", GROUP]).starts_with("OK")
                })
        });
        all.set_periods("10000", "2000");
        all
    }

    /// Sets how often the sentinels poll for replicas and announce themselves, in milliseconds.
    fn set_periods(&self, ask: &str, tell: &str) {
        for sentinel in &self.sentinels {
            let set = ["SENTINEL", "DEBUG", "INFO-PERIOD", ask, "PUBLISH-PERIOD", tell];
            assert_eq!(sentinel.cli(&set), "OK", "{set:?}");
        }
    }

    /// `redis+sentinel://[:PASSWORD@]127.0.0.1:PORT,127.0.0.1:PORT,127.0.0.1:PORT/locks[/DATABASE]`
    #[must_use]
    pub fn url(&self) -> String {
        let hosts = hosts(self.sentinels.iter().map(|sentinel| sentinel.port.number()));
        let (credentials, path) = (self.options.credentials(), self.options.path());
        format!("redis+sentinel://{credentials}{hosts}/{GROUP}{path}")
    }

    /// Both servers. Their roles can change.
    #[must_use]
    pub fn servers(&self) -> &[Redis; 2] {
        &self.servers
    }

    /// The index of the server that the sentinels call the primary.
    #[must_use]
    pub fn primary(&self) -> usize {
        let sentinel = self.sentinels.iter().find(|sentinel| sentinel.server.is_running());
        let sentinel = sentinel.expect("a sentinel runs");
        let named = sentinel.cli(&["SENTINEL", "GET-MASTER-ADDR-BY-NAME", GROUP]);
        let port = named.lines().nth(1).expect("an address and a port");
        let index = self.servers.iter().position(|server| server.port().to_string() == port);
        index.expect("one of ours")
    }

    /// Waits until the replica has all earlier writes to the first server.
    ///
    /// `WAIT` is not enough, because it only covers its own connection's writes.
    pub fn until_replicated(&self) {
        let offset = |server: &Redis| -> u64 {
            let info = server.cli(&["INFO", "replication"]);
            let offset = info.lines().find_map(|line| line.strip_prefix("master_repl_offset:"));
            offset.and_then(|offset| offset.trim().parse().ok()).expect("an offset")
        };
        let written = offset(&self.servers[0]);
        until(self, "the replica has all writes", || offset(&self.servers[1]) >= written);
    }

    /// Enables failure detection until the server at `index` is the primary and reports that
    /// itself. Failure detection is off at all other times.
    pub fn until_primary(&self, index: usize) {
        self.set_down_after("1000");
        until(self, "the failover", || {
            self.primary() == index && self.servers[index].cli(&["ROLE"]).starts_with("master")
        });
        self.set_down_after(FAILURE_TIMEOUT_MS);
    }

    /// Starts a planned failover to the second server, led by the first sentinel, and returns once
    /// that server is promoted. The failover stays unfinished while the returned replica exists,
    /// because it ignores the sentinels.
    #[must_use]
    pub fn begin_planned_failover(&self) -> Redis {
        let slow = self.add_slow_replica();
        self.start_planned_failover();
        until(self, "the promotion", || self.leader_reports("failover-state", "reconf_slaves"));
        slow
    }

    /// Adds a replica that is never promoted, and ignores the sentinels.
    #[must_use]
    pub fn add_slow_replica(&self) -> Redis {
        let slow = replicating(self.options.clone())
            .config("replicaof", &format!("127.0.0.1 {}", self.servers[0].port()))
            .config("replica-priority", "0")
            .config("rename-command", "SLAVEOF \"\"")
            .config("rename-command", "REPLICAOF \"\"")
            .start();
        let leader = &self.sentinels[0];
        leader.cli(&["SENTINEL", "SET", GROUP, "failover-timeout", FAILURE_TIMEOUT_MS]);
        leader.cli(&["SENTINEL", "DEBUG", "SLAVE-RECONF-TIMEOUT", FAILURE_TIMEOUT_MS]);
        // With frequent announcements, the other sentinels would soon undo the promotion.
        self.set_periods("100", "2000");
        until(self, "the leader is connected to both replicas", || {
            let replicas = leader.cli(&["SENTINEL", "REPLICAS", GROUP]);
            self.leader_reports("num-slaves", "2") && !replicas.contains("disconnected")
        });
        slow
    }

    /// Tells the first sentinel to lead a failover.
    pub fn start_planned_failover(&self) {
        let start = || self.sentinel_cli(0, &["SENTINEL", "FAILOVER", GROUP]) == "OK";
        until(self, "the failover starts", start);
    }

    /// Waits until the server at `index` is a primary, which the sentinels find out later.
    pub fn until_promoted(&self, index: usize) {
        until(self, "the promotion", || self.servers[index].cli(&["ROLE"]).starts_with("master"));
    }

    /// Waits until the first sentinel names the server at `index` as the primary.
    pub fn until_named(&self, index: usize) {
        until(self, "the new primary is named", || self.primary() == index);
    }

    fn leader_reports(&self, name: &str, value: &str) -> bool {
        has(&self.sentinel_cli(0, &["SENTINEL", "MASTER", GROUP]), name, value)
    }

    /// The URL with only the first sentinel.
    #[must_use]
    pub fn url_of_first_sentinel(&self) -> String {
        let (credentials, port) = (self.options.credentials(), self.sentinels[0].port.number());
        format!("redis+sentinel://{credentials}127.0.0.1:{port}/{GROUP}{}", self.options.path())
    }

    /// Runs a command on a sentinel, and returns the reply as `redis-cli --raw` prints it.
    pub fn sentinel_cli(&self, index: usize, args: &[&str]) -> String {
        self.sentinels[index].cli(args)
    }

    fn set_down_after(&self, millis: &str) {
        for sentinel in self.sentinels.iter().filter(|sentinel| sentinel.server.is_running()) {
            let set = ["SENTINEL", "SET", GROUP, "down-after-milliseconds", millis];
            assert_eq!(sentinel.cli(&set), "OK", "{set:?}");
        }
    }

    /// Makes the sentinels monitor and advertise the primary at a different port, such as a
    /// [`Proxy`](crate::Proxy)'s.
    pub fn watch_primary_at(&self, port: u16) {
        let port = port.to_string();
        for sentinel in &self.sentinels {
            let mut orders = vec![
                vec!["REMOVE", GROUP],
                vec!["MONITOR", GROUP, "127.0.0.1", &port, "2"],
                vec!["SET", GROUP, "down-after-milliseconds", FAILURE_TIMEOUT_MS],
            ];
            if let Some((user, password)) = self.options.admin_password() {
                orders.push(vec!["SET", GROUP, "auth-user", user, "auth-pass", password]);
            }
            for order in orders {
                let said = sentinel.cli(&[&["SENTINEL"], &order[..]].concat());
                assert_eq!(said, "OK", "SENTINEL {order:?}");
            }
        }
    }

    /// The sum of a counter of `INFO stats`, such as `total_connections_received`, over all
    /// sentinels.
    #[must_use]
    pub fn counted(&self, counter: &str) -> usize {
        let counts = self.sentinels.iter().map(|sentinel| {
            let info = sentinel.cli(&["INFO", "stats"]);
            let count = info.lines().find_map(|line| line.strip_prefix(counter)?.strip_prefix(':'));
            count.expect("a counter").trim().parse::<usize>().expect("a number")
        });
        counts.sum()
    }

    /// Kills a sentinel.
    pub fn kill_sentinel(&self, index: usize) {
        self.sentinels[index].server.kill();
    }

    /// Stops a sentinel: its connections stay open, but it does not respond.
    pub fn pause_sentinel(&self, index: usize) {
        self.sentinels[index].server.pause();
    }

    /// Resumes a sentinel.
    pub fn resume_sentinel(&self, index: usize) {
        self.sentinels[index].server.resume();
    }
}

impl Sentinel {
    fn start(primary: u16, options: &RedisOptions) -> Self {
        let program = require("redis-server", "redis-server");
        let home = TempDir::with_prefix("leasehold-sentinel-").expect("cannot make a directory");
        let port = Port::take();
        let number = port.number();
        let (config, log) = (home.path().join("sentinel.conf"), home.path().join("log"));
        let mut lines = vec![
            format!("port {number}"),
            "bind 127.0.0.1".to_owned(),
            format!("dir {}", home.path().display()),
            "daemonize no".to_owned(),
            format!("sentinel monitor {GROUP} 127.0.0.1 {primary} 2"),
            format!("sentinel down-after-milliseconds {GROUP} {FAILURE_TIMEOUT_MS}"),
            format!("sentinel failover-timeout {GROUP} 3000"),
        ];
        if let Some(password) = options.admin_password() {
            lines.push(format!("sentinel auth-user {GROUP} {}", password.0));
            lines.push(format!("sentinel auth-pass {GROUP} {}", password.1));
        }
        std::fs::write(&config, lines.join("\n") + "\n").expect("cannot write sentinel.conf");
        let spec = Spec {
            name: "redis-sentinel",
            program,
            args: vec![config.into_os_string(), "--sentinel".into()],
            env: Vec::new(),
            log,
            ready: Box::new(move || {
                let answers = ask(number, &["PING"]) == "PONG";
                answers.then_some(()).ok_or_else(|| "it does not answer".to_owned())
            }),
        };
        let sentinel = Self { server: Server::start(spec), port, _home: home };
        // After a stall of two seconds, a sentinel would do nothing for half a minute.
        assert_eq!(sentinel.cli(&["SENTINEL", "DEBUG", "TILT-TRIGGER", FAILURE_TIMEOUT_MS]), "OK");
        sentinel
    }

    fn cli(&self, args: &[&str]) -> String {
        ask(self.port.number(), args)
    }
}

/// Allows each server to become the other's replica.
pub(crate) fn replicating(options: RedisOptions) -> RedisOptions {
    let admin = options.admin_password();

    match admin {
        Some((user, password)) => options.config("masteruser", user).config("masterauth", password),
        None => options,
    }
}

/// Returns a sentinel's reply as `redis-cli --raw` prints it, or an empty string on failure.
fn ask(port: u16, args: &[&str]) -> String {
    let at = ConnectionAddr::Tcp("127.0.0.1".to_owned(), port);
    resp::ask(at, RedisConnectionInfo::default(), args).unwrap_or_default()
}

/// Whether a reply of alternating names and values contains this pair.
fn has(answer: &str, name: &str, value: &str) -> bool {
    let mut lines = answer.lines();
    lines.any(|line| line == name) && lines.next() == Some(value)
}
