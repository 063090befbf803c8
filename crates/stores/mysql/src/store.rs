//! The register in the terms of SQL: a row for each key.
//!
//! Texts of users are sent as hexadecimal literals. So no character set, collation or `sql_mode`
//! can change them, and a statement needs no round trip to be prepared.

use std::fmt;
use std::time::Duration;

use async_trait::async_trait;
use leasehold_core::Key;
use leasehold_register::{Listed, Loaded, Profile, Register, ServerTime, Stored, Swapped, Value};
use leasehold_store::failure::Failure;
use leasehold_store::property::{Properties, Property};
use leasehold_store::{ErrorKind, random};
use parking_lot::Mutex;

use crate::config::{Config, DEFAULT_DATABASE};
use crate::settings::Settings;
use crate::wire::{Answer, Refusal, Row, TABLE, Trouble, Wire};

/// The properties of this store, on a server with the default settings.
pub(crate) const PROPERTIES: Properties = Properties::of(&[
    Property::Processes,
    Property::Machines,
    Property::Line,
    Property::Counting,
    Property::Records,
    Property::SurvivesCrash,
    Property::SurvivesPowerLoss,
    Property::FencesSurviveCrash,
    Property::FencesSurviveDataLoss,
    Property::FencesSurviveFailover,
]);

/// The beginning of the statement, in microseconds since 1970. It does not depend on a time zone.
const NOW: &str = "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6))";

/// The table of the locks in one database.
pub struct Table {
    pub(crate) wire: Wire,
    /// The name in a statement.
    name: String,
    /// The properties that the settings of the server take away.
    lacking: Mutex<Properties>,
}

impl Table {
    /// The table in `url`. This only parses and checks; no IO happens before it is used.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] for a URL that cannot be read.
    pub fn new(url: &str) -> leasehold_store::Result<Self> {
        let config = Config::parse(url)?;
        let name = match config.database {
            Some(_) => TABLE.to_owned(),
            None => format!("{DEFAULT_DATABASE}.{TABLE}"),
        };
        Ok(Self { wire: Wire::new(config), name, lacking: Mutex::default() })
    }

    async fn time(&self) -> Result<ServerTime, Trouble> {
        let rows = self.wire.read(&format!("SELECT {NOW}")).await?;
        time(rows.first().and_then(|row| row.first()).map_or(&[], Vec::as_slice))
    }

    /// A table that is missing has no rows.
    async fn select(&self, sql: &str) -> Result<Vec<Row>, Trouble> {
        match self.wire.read(sql).await {
            Err(trouble) if trouble.sign == Refusal::NoTable => Ok(Vec::new()),
            outcome => outcome,
        }
    }

    async fn load(&self, key: &Key) -> Result<Loaded<String>, Trouble> {
        // The join has a row with the time even if the key has none.
        let sql = format!(
            "SELECT {NOW}, HEX(version), value FROM (SELECT 1) AS one LEFT JOIN {} ON name = {}",
            self.name,
            literal(key.as_str())
        );
        match self.select(&sql).await?.pop() {
            Some(row) => loaded(row),
            None => Ok(Loaded { stored: None, time: self.time().await? }),
        }
    }

    /// Creates the table if it is missing.
    async fn insert(&self, sql: &str) -> Result<Answer, Trouble> {
        match self.wire.write(sql).await {
            Err(trouble) if trouble.sign == Refusal::NoTable => {}
            outcome => return outcome,
        }
        if self.wire.config.database.is_none() {
            self.wire.write(&format!("CREATE DATABASE IF NOT EXISTS {DEFAULT_DATABASE}")).await?;
        }
        self.wire.write(&include_str!("table.sql").replace(TABLE, &self.name)).await?;
        // A table that is still missing must not count as a conflict, which is tried again.
        self.wire.write(sql).await.map_err(|trouble| match trouble.sign {
            Refusal::NoTable => trouble.with(Refusal::Other),
            _ => trouble,
        })
    }

    /// Whether the statement changed a row. If so, its answer.
    fn changed(outcome: Result<Answer, Trouble>) -> Result<Option<Answer>, Failure> {
        match outcome {
            Ok(answer) => Ok(Some(answer).filter(|answer| answer.changed_rows > 0)),
            Err(Failure { sign: Refusal::Conflict | Refusal::NoTable, .. }) => Ok(None),
            Err(trouble) => Err(plain(trouble)),
        }
    }
}

#[async_trait]
impl Register for Table {
    /// 128 random bits, as hexadecimal digits.
    type Version = String;

    fn profile(&self) -> Profile {
        let skew = self.wire.config.skew;
        let mut properties = PROPERTIES - *self.lacking.lock();
        if !skew.is_zero() {
            // The last fence may then be ahead of the clock that the next fence comes from.
            properties = properties - Property::FencesSurviveDataLoss.into();
        }
        let mut profile = Profile::new(properties, Duration::from_micros(1));
        profile.skew = skew;
        profile.poll = Duration::from_millis(100);
        profile
    }

    async fn prepare(&self) -> Result<(), Failure> {
        let lacking = Settings::read(&self.wire).await.map_err(plain)?.lacking();
        *self.lacking.lock() = lacking;
        Ok(())
    }

    async fn read(&self, key: &Key) -> Result<Loaded<String>, Failure> {
        self.load(key).await.map_err(plain)
    }

    async fn swap(
        &self,
        key: &Key,
        expected: Option<&String>,
        value: Value<'_>,
    ) -> Result<Swapped<String>, Failure> {
        let version = random::token().map_err(|error| {
            Failure::new(ErrorKind::Unavailable, "no version can be drawn").because(error)
        })?;
        let (table, name) = (&self.name, literal(key.as_str()));
        // The answer to a write has room for one number: the argument of `LAST_INSERT_ID`.
        let set = format!(
            "version = X'{version}', value = {}, written = LAST_INSERT_ID({NOW}), \
             needed_until = {}",
            literal(value.text),
            value.needed_until.0.min(i64::MAX.unsigned_abs())
        );
        let outcome = match expected {
            None => self.insert(&format!("INSERT INTO {table} SET name = {name}, {set}")).await,
            Some(old) => {
                let unchanged = format!("name = {name} AND version = X'{old}'");
                self.wire.write(&format!("UPDATE {table} SET {set} WHERE {unchanged}")).await
            }
        };
        let Some(answer) = Self::changed(outcome)? else { return Ok(Swapped::Conflict) };
        let time = match answer.noted {
            Some(micros) => ServerTime(micros),
            // A proxy may drop the number.
            None => self.time().await.map_err(|trouble| plain(trouble).outcome_unknown())?,
        };
        Ok(Swapped::Written { version, time })
    }

    async fn list(&self, prefix: &str) -> Result<Vec<Listed<String>>, Failure> {
        const HOURS_25: u64 = 25 * 3600 * 1_000_000;
        // No text in UTF-8 has the byte FF.
        let sql = format!(
            "SELECT {NOW}, HEX(version), value, name FROM {} \
             WHERE name >= X'{start}' AND name < X'{start}FF' AND written > {NOW} - {HOURS_25}",
            self.name,
            start = hex(prefix)
        );
        let rows = self.select(&sql).await.map_err(plain)?;
        // The store reads a damaged row again, and can then name its key.
        let listed = |mut row: Row| Some(Listed { key: key(&mut row)?, loaded: loaded(row).ok() });
        Ok(rows.into_iter().filter_map(listed).collect())
    }

    async fn idle(&self, before: u64, most: usize) -> Result<Vec<Key>, Failure> {
        // The latest come first, so rows that cannot be deleted do not crowd out the others.
        let sql = format!(
            "SELECT name FROM {} WHERE needed_until < {before} ORDER BY needed_until DESC \
             LIMIT {most}",
            self.name
        );
        let mut rows = self.select(&sql).await.map_err(plain)?;
        Ok(rows.iter_mut().filter_map(key).collect())
    }

    async fn delete(&self, key: &Key, expected: &String) -> Result<bool, Failure> {
        let (table, name) = (&self.name, literal(key.as_str()));
        let sql = format!("DELETE FROM {table} WHERE name = {name} AND version = X'{expected}'");
        Ok(Self::changed(self.wire.write(&sql).await)?.is_some())
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.wire.config.fmt(f)
    }
}

impl fmt::Debug for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Table({self})")
    }
}

pub(crate) fn plain(Failure { kind, effect, detail, source, .. }: Trouble) -> Failure {
    Failure { kind, effect, detail, source, sign: () }
}

fn hex(text: &str) -> String {
    let digit = |half: u8| char::from(b"0123456789ABCDEF"[usize::from(half)]);
    let mut hex = String::with_capacity(text.len() * 2);
    for byte in text.bytes() {
        hex.push(digit(byte >> 4));
        hex.push(digit(byte & 15));
    }
    hex
}

pub(crate) fn literal(text: &str) -> String {
    format!("X'{}'", hex(text))
}

/// Takes the key from the end of a row. `None` for a name that leasehold cannot have written.
fn key(row: &mut Row) -> Option<Key> {
    Key::new(str::from_utf8(&row.pop()?).ok()?).ok()
}

/// Reads the time, the version and the value.
fn loaded(row: Row) -> Result<Loaded<String>, Trouble> {
    let [now, version, value] = <[Vec<u8>; 3]>::try_from(row).map_err(|_| damaged())?;
    let text = |bytes| String::from_utf8(bytes).map_err(|_| damaged());
    let stored = match text(version)? {
        version if version.is_empty() => None,
        version => Some(Stored { text: text(value)?, version, shown: None }),
    };
    Ok(Loaded { stored, time: time(&now)? })
}

fn time(digits: &[u8]) -> Result<ServerTime, Trouble> {
    let micros = str::from_utf8(digits).ok().and_then(|digits| digits.parse().ok());
    micros.map(ServerTime).ok_or_else(damaged)
}

fn damaged() -> Trouble {
    let detail = "leasehold did not write its row of leasehold_locks; delete the row";
    Failure::new(ErrorKind::Corrupt, detail)
}
