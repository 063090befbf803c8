//! A client that knows nothing of leasehold.

use leasehold_core::Claim;
use leasehold_core::slot::tag;
use leasehold_testbed::Redis;
use redis::{Connection, FromRedisValue};

/// The name of one of the store's keys for a lock.
pub(crate) fn aux(kind: &str, key: &str) -> String {
    format!("leasehold:{{{}}}:{kind}:{key}", tag(key))
}

pub(crate) struct Raw(Connection);

impl Raw {
    pub(crate) fn new(server: &Redis) -> Self {
        Self(redis::Client::open(server.url()).unwrap().get_connection().unwrap())
    }

    #[track_caller]
    pub(crate) fn run<T: FromRedisValue>(&mut self, words: &[&str]) -> T {
        self.attempt(words).unwrap()
    }

    /// Runs a command that may be refused.
    pub(crate) fn attempt<T: FromRedisValue>(&mut self, words: &[&str]) -> redis::RedisResult<T> {
        let mut command = redis::cmd(words[0]);
        command.arg(&words[1..]);
        command.query(&mut self.0)
    }

    /// The only key that matches.
    #[track_caller]
    pub(crate) fn only_key(&mut self, pattern: &str) -> String {
        let mut keys: Vec<String> = self.run(&["KEYS", pattern]);
        assert_eq!(keys.len(), 1, "{keys:?}");
        keys.remove(0)
    }

    /// Pretends that the last grant of `job` was made when the clock was three hours ahead. Returns
    /// that fence.
    pub(crate) fn put_the_last_fence_ahead(&mut self) -> u64 {
        let index = format!("leasehold:{{{}}}:due", tag("job"));
        let last: f64 = self.run(&["ZINCRBY", &index, "10800000000", ""]);
        let ahead = format!("{last:.0}");
        if self.run::<bool>(&["EXISTS", &aux("meta", "job")]) {
            self.change_lock("job", 3, |_| ahead.parse().unwrap());
        }
        ahead.parse().unwrap()
    }

    /// Changes one of the sixteen-digit numbers in a lock, by its position among the fields.
    fn change_lock(&mut self, key: &str, at: usize, change: impl FnOnce(i64) -> i64) {
        let lock: String = self.run(&["GET", &aux("meta", key)]);
        let mut fields: Vec<String> = lock.split(' ').map(ToOwned::to_owned).collect();
        fields[at] = format!("{:016}", change(fields[at].parse().unwrap()));
        let _: String = self.run(&["SET", &aux("meta", key), &fields.join(" ")]);
    }

    /// Pretends that a mutex was last renewed so many milliseconds later.
    pub(crate) fn move_mutex(&mut self, key: &str, millis: i64) {
        self.change_lock(key, 2, |renewed| renewed + millis * 1000);
    }

    /// Pretends that the leases of all holders of a key have expired. Returns whether it had any.
    pub(crate) fn lapse(&mut self, key: &str) -> bool {
        const TWO_DAYS: i64 = 2 * 86_400_000;
        let lock: Option<String> = self.run(&["GET", &aux("meta", key)]);
        if lock.is_some_and(|lock| !lock.starts_with("2+ - ")) {
            self.move_mutex(key, -TWO_DAYS);
            return true;
        }
        let holders: Vec<String> = self.run(&["ZRANGE", &aux("hold", key), "0", "-1"]);
        for id in &holders {
            self.move_entry(key, id, -TWO_DAYS);
        }
        !holders.is_empty()
    }

    /// The rest of a key's TTL, in milliseconds.
    pub(crate) fn left(&mut self, key: &str) -> i64 {
        self.run(&["PTTL", key])
    }

    /// Pretends that the lease of a claim in line ends later by so many milliseconds. Returns its
    /// new end.
    pub(crate) fn move_lease(&mut self, claim: &Claim, millis: i64) -> i64 {
        self.move_entry(claim.key.as_str(), &claim.id.to_hex(), millis)
    }

    fn move_entry(&mut self, key: &str, id: &str, millis: i64) -> i64 {
        let wait_key = aux("wait", key);
        let entry: String = self.run(&["HGET", &wait_key, id]);
        let (expiry, rest) = entry.split_once(' ').unwrap();
        let expiry = expiry.parse::<i64>().unwrap() + millis;
        let _: i64 = self.run(&["HSET", &wait_key, id, &format!("{expiry} {rest}")]);
        let hold_key = wait_key.replace("}:wait:", "}:hold:");
        let _: i64 = self.run(&["ZADD", &hold_key, "XX", &expiry.to_string(), id]);
        expiry
    }

    /// Pretends that the server's clock was an hour ahead when these claims got their holds beside
    /// each other.
    pub(crate) fn set_clock_back(&mut self, holders: &[&Claim]) {
        const HOUR: i64 = 3_600_000;
        for holder in holders {
            self.move_lease(holder, HOUR);
        }
        self.change_lock(holders[0].key.as_str(), 2, |seen| seen + HOUR * 1000);
    }

    pub(crate) fn script(&mut self, text: &str, key: &str, argument: &str) -> i64 {
        self.run(&["EVAL", text, "1", key, argument])
    }

    pub(crate) fn info(&mut self, section: &str, field: &str) -> u64 {
        self.info_text(section, field).parse().unwrap()
    }

    pub(crate) fn info_text(&mut self, section: &str, field: &str) -> String {
        let text: String = self.run(&["INFO", section]);
        let line = text.lines().find_map(|line| line.strip_prefix(&format!("{field}:")));
        line.unwrap().trim().to_owned()
    }

    /// Restores a key from its dump.
    pub(crate) fn restore(&mut self, key: &str, dump: &[u8]) {
        let mut command = redis::cmd("RESTORE");
        let _: String =
            command.arg(key).arg(0).arg(dump).arg("REPLACE").query(&mut self.0).unwrap();
    }
}
