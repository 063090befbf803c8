//! Reserves fencing tokens on disk before a transaction uses them (`fence.rs` explains why), and
//! clears the previous boot's sessions after a reboot.

use leasehold_store::error::ErrorKind;

use super::failure::damaged;
use super::fence::Counter;
use super::{Durability, Wire, schema};
use crate::failure::Failure;

impl Wire {
    pub(super) fn prepare_counter(&mut self, durability: Durability) -> Result<(), Failure> {
        if !self.load_counter(durability)? {
            self.run("ROLLBACK", [])?;
            self.reserve_on_disk()?;
            self.take_write_lock()?;
            self.load_counter(durability)?;
        }
        self.adopted = true;
        Ok(())
    }

    /// Returns whether this transaction can proceed without a new reservation.
    pub(super) fn load_counter(&mut self, durability: Durability) -> Result<bool, Failure> {
        self.began = self.boot.micros();
        self.counter = self.read_counter()?;
        self.written = self.counter.last;
        let is_ours = self.counter.boot == self.boot.id();
        if self.adopted && !is_ours {
            return Err(Failure::new(
                ErrorKind::Unsupported,
                "the file is also in use on another machine, and locks do not work between \
                 machines. Use a server-based store on all of them",
            ));
        }
        let has_room = self.counter.has_room(self.began, self.origin, self.block);
        self.grants = has_room || durability != Durability::Nothing;
        Ok(is_ours && (has_room || durability == Durability::Nothing))
    }

    /// Reserves tokens with a synced commit. After a reboot, also clears the old boot's sessions.
    pub(super) fn reserve_on_disk(&mut self) -> Result<(), Failure> {
        let durable = self.durable;
        // If a later step fails, syncing stays on until the next transaction resets it.
        self.set_durable(true)?;
        self.take_write_lock()?;
        // When many processes start together, only the first needs to sync.
        if !self.load_counter(Durability::Fences)? {
            self.check_that_commits_are_synced()?;
            let mut counter = self.counter.clone();
            if counter.boot != self.boot.id() {
                if !counter.boot.is_empty() {
                    self.end_other_boot()?;
                }
                self.carry_records_over()?;
            }
            counter.reserve(self.began, self.origin, self.block, self.boot.id())?;
            self.write_counter(&counter)?;
        }
        self.run("COMMIT", [])?;
        self.set_durable(durable)
    }

    /// Clears the sessions of an earlier boot, whose processes are dead and whose times are
    /// meaningless.
    ///
    /// If another process is still alive, there was no reboot and only the boot id differs, as in a
    /// container with its own `boot_id`, so this fails. A session whose peer file was removed is
    /// kept if its times could be from this boot.
    ///
    /// Detached sessions are kept, because their clients may run on other machines. They were last
    /// renewed before this boot, so they expire at most one TTL after it.
    fn end_other_boot(&self) -> Result<(), Failure> {
        if let Some(living) = self.directory.find_live_peer(self.state.name())? {
            return Err(Failure::new(
                ErrorKind::Unsupported,
                format!(
                    "the file is in use under a different boot id, which means another machine or \
                     a container with its own boot_id, so nothing was changed (a process with the \
                     other id has {} open). Use a server-based store on all machines, or do not \
                     mount over {}",
                    living.display(),
                    leasehold_system::boot::SOURCE
                ),
            ));
        }
        let now = self.now();
        self.expire_dead_peers(now)?;
        // A waiter's lease is shorter than its TTL, and its grant and renewal may have been lost.
        self.run(
            "UPDATE sessions SET expires = ttl
             WHERE detached AND (expires - ttl > ?1 OR expires < ttl)",
            [now],
        )?;
        self.run("DELETE FROM sessions WHERE expires <= ?1 OR expires - ttl > ?1", [now])?;
        self.batch("DELETE FROM claims WHERE session NOT IN (SELECT id FROM sessions)")
    }

    /// If the reservation is used up, this transaction fails and a later one reserves more.
    pub(super) fn next_fence(&mut self) -> Result<i64, Failure> {
        self.next_fences(1)
    }

    pub(super) fn next_fences(&mut self, count: u32) -> Result<i64, Failure> {
        let next = self.counter.next(self.began, count);
        if next.is_err() {
            self.block = self.block.saturating_mul(2);
        }
        next
    }

    /// Reads `PRAGMA synchronous` back, because SQLite may silently ignore the setting.
    fn check_that_commits_are_synced(&self) -> Result<(), Failure> {
        if self.value::<i64>("PRAGMA synchronous", [])? >= 2 {
            return Ok(());
        }
        Err(Failure::new(
            ErrorKind::Unsupported,
            "SQLite does not sync this file, so fencing tokens could go backward after a power \
             failure",
        ))
    }

    pub(super) fn read_counter(&self) -> Result<Counter, Failure> {
        let sql = "SELECT origin, last, reserved, boot FROM counter";
        let counter = self.row(sql, [], |row| {
            Ok(Counter {
                origin: row.get(0)?,
                last: row.get(1)?,
                reserved: row.get(2)?,
                boot: row.get(3)?,
            })
        });
        let counter = counter.and_then(|counter| {
            let sound = counter.filter(|it| it.last >= 0 && it.reserved >= it.last);
            sound.ok_or_else(|| damaged("the fencing token counter is corrupt"))
        });
        // A newer leasehold may have migrated the file since it was opened.
        counter.map_err(|failure| {
            schema::layout_of(&self.conn, &self.database.path).err().unwrap_or(failure)
        })
    }

    pub(super) fn write_counter(&self, counter: &Counter) -> Result<(), Failure> {
        self.run(
            "UPDATE counter SET origin = ?1, last = ?2, reserved = ?3, boot = ?4",
            (counter.origin, counter.last, counter.reserved, &counter.boot),
        )
    }
}
