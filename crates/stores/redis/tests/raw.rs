//! A client that knows nothing of leasehold.

use leasehold_core::Claim;
use leasehold_testbed::Redis;
use redis::{Connection, FromRedisValue};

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
    /// the key with the memory of its fence, and this fence.
    pub(crate) fn put_the_last_fence_ahead(&mut self) -> (String, u64) {
        let meta_key = self.only_key("leasehold:{*}:meta:job");
        let meta: String = self.run(&["GET", &meta_key]);
        let mut fields: Vec<String> = meta.splitn(3, ' ').map(ToOwned::to_owned).collect();
        let ahead = fields[1].parse::<u64>().unwrap() + 3 * 3_600_000_000;
        fields[1] = ahead.to_string();
        let _: String = self.run(&["SET", &meta_key, &fields.join(" ")]);
        (meta_key, ahead)
    }

    /// The rest of a key's TTL, in milliseconds.
    pub(crate) fn left(&mut self, key: &str) -> i64 {
        self.run(&["PTTL", key])
    }

    /// Pretends that the lease of a claim in line ends later by so many milliseconds. Returns its
    /// new end.
    pub(crate) fn move_lease(&mut self, claim: &Claim, millis: i64) -> i64 {
        let wait_key = self.only_key(&format!("leasehold:{{*}}:wait:{}", claim.key));
        let id = claim.id.to_hex();
        let entry: String = self.run(&["HGET", &wait_key, &id]);
        let (expiry, rest) = entry.split_once(' ').unwrap();
        let expiry = expiry.parse::<i64>().unwrap() + millis;
        let _: i64 = self.run(&["HSET", &wait_key, &id, &format!("{expiry} {rest}")]);
        let hold_key = wait_key.replace("}:wait:", "}:hold:");
        let _: i64 = self.run(&["ZADD", &hold_key, "XX", &expiry.to_string(), &id]);
        expiry
    }

    /// Pretends that the server's clock was an hour ahead when these claims got their holds beside
    /// each other.
    pub(crate) fn set_clock_back(&mut self, holders: &[&Claim]) {
        const HOUR: i64 = 3_600_000;
        let key = holders[0].key.as_str();
        let last = holders.iter().map(|holder| self.move_lease(holder, HOUR)).max().unwrap();
        let value: String = self.run(&["GET", key]);
        let (before, seen) = value.rsplit_once(':').unwrap();
        let value = format!("{before}:{}", seen.parse::<i64>().unwrap() + HOUR * 1000);
        let _: String = self.run(&["SET", key, &value, "PXAT", &last.to_string()]);
        let hold_key = self.only_key(&format!("leasehold:{{*}}:hold:{key}"));
        let _: i64 = self.run(&["PEXPIREAT", &hold_key, &last.to_string()]);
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
