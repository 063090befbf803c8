//! Runs Lua scripts on a connection, and resends any that the server does not have.
//!
//! With the `quarantine` option, each script first checks that the server's *life*, a period
//! without data loss, has not changed (`quarantine.rs`).

use std::sync::atomic::Ordering;
use std::time::Duration;

use ::redis::{Cmd, ToRedisArgs, Value, cmd};
use futures::future::join_all;
use leasehold_store::error::ErrorKind;
use parking_lot::Mutex;

use super::failure::{Failure, FailureExt as _};
use super::link::Wire;
use super::quarantine::{self, KnownLife, Life, Quarantine};
use super::scripts::{self, Form, Script};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum EvalBy {
    Hash,
    Text,
}

impl Wire {
    /// Returns the server's quarantine, if it is still in effect.
    pub fn quarantine(&self) -> Option<Quarantine> {
        let quarantine = self.life.as_ref()?.quarantine;
        (!quarantine.left().is_zero()).then_some(quarantine)
    }

    /// Whether both connections see the same server life.
    pub(super) fn continues(&self, earlier: &Self) -> bool {
        self.life().zip(earlier.life()).is_none_or(|(life, earlier)| life.continues(&earlier))
    }

    fn life(&self) -> Option<Life> {
        self.life.as_ref().map(|known| known.life.lock().clone())
    }

    /// Reads the server's life, and starts a new one if this is its first client.
    pub(super) async fn read_life(
        &self,
        quarantine_length: Duration,
        is_local: bool,
    ) -> Result<KnownLife, Failure> {
        let arguments = [quarantine_length.as_millis().to_string(), u8::from(is_local).to_string()];
        let (script, keys) = (&scripts::LIFE.source(Form::Plain).text, &quarantine::LIFE_KEYS);
        let response = self.send(call("EVAL", script, keys, &arguments)).await?;
        let (life, quarantine) = Life::read(response)?;
        Ok(KnownLife { quarantine_length, life: Mutex::new(life), quarantine })
    }

    /// Loads all scripts, unless an earlier connection has. Failures are ignored, because a missing
    /// script is sent in full on first use.
    pub(super) async fn load_scripts(&self, form: Form) {
        let (marker, nothing) = (scripts::marker(form), &[""; 0]);
        let found = self.driver_send(call("EVALSHA", &marker.hash, nothing, nothing)).await;
        if found.is_err_and(|error| error.code() == Some("NOSCRIPT")) {
            let texts = scripts::all().map(|script| &script.source(form).text);
            let loads = texts.map(|text| cmd("SCRIPT").arg("LOAD").arg(text).take());
            // Even a user without SCRIPT LOAD can run the marker, and therefore only tries once.
            let marks = call("EVAL", &marker.text, nothing, nothing);
            join_all(loads.into_iter().chain([marks]).map(|command| self.send(command))).await;
        }
    }

    /// Runs a script. During a quarantine, the script grants nothing.
    pub async fn run(
        &self,
        script: &Script,
        keys: &[impl ToRedisArgs],
        arguments: &[impl ToRedisArgs],
    ) -> Result<Value, Failure> {
        self.run_if(script, keys, arguments, || Ok(())).await
    }

    /// Runs a script, unless `may` returns an error. `may` is called before each attempt.
    ///
    /// It retries if the server lost the script in a restart or `SCRIPT FLUSH`, or if the script
    /// wrongly suspected a new server life. In both cases, the previous attempt did nothing.
    pub async fn run_if(
        &self,
        script: &Script,
        keys: &[impl ToRedisArgs],
        arguments: &[impl ToRedisArgs],
        may: impl Fn() -> Result<(), Failure>,
    ) -> Result<Value, Failure> {
        let mut by = EvalBy::Hash;
        loop {
            may()?;
            let life = self.life();
            let source = script.source(match (&life, self.quarantine()) {
                (None, _) => Form::Plain,
                (Some(_), None) => Form::Guarded,
                (Some(_), Some(_)) => Form::Quarantined,
            });
            let mut request = match by {
                EvalBy::Hash => call("EVALSHA", &source.hash, keys, arguments),
                EvalBy::Text => call("EVAL", &source.text, keys, arguments),
            };
            if let Some(life) = &life {
                request.arg(&life.history).arg(life.began);
            }
            match self.send_to_primary(request).await? {
                Ok(response) => {
                    self.served.store(true, Ordering::Relaxed);
                    return Ok(response);
                }
                Err(error) if by == EvalBy::Hash && error.code() == Some("NOSCRIPT") => {
                    by = EvalBy::Text;
                }
                Err(error) => match (self.classify_error(&error), self.life.as_ref().zip(life)) {
                    // Boxed to keep the futures of other requests small.
                    (failure, Some((known, sent))) if failure.is_new_life() => {
                        Box::pin(self.recheck_life(known, &sent)).await?;
                    }
                    (failure, _) => return Err(failure),
                },
            }
        }
    }

    /// Rereads the life after a script found that it differs from `sent`. Succeeds if no data was
    /// lost, since the replication id (`history`) also changes when a server gets its first
    /// replica.
    async fn recheck_life(&self, known: &KnownLife, sent: &Life) -> Result<(), Failure> {
        // The caller's request had no effect, whatever happens to this one.
        let met = self
            .read_life(known.quarantine_length, false)
            .await
            .map_err(|_| Failure::new_life())?;
        let life = met.life.into_inner();
        if !life.continues(sent) {
            return Err(Failure::new_life());
        }
        if life == *sent {
            let detail = "this address fronts several shards, and the `quarantine` option cannot \
                          tell which of them lost its locks. Use a database with a single shard";
            return Err(Failure::new(ErrorKind::Unsupported, detail));
        }
        *known.life.lock() = life;
        Ok(())
    }

    /// Runs a script on the node that is importing the keys' slot.
    pub(super) async fn run_with_asking(
        &self,
        script: &Script,
        keys: &[impl ToRedisArgs],
        arguments: &[impl ToRedisArgs],
    ) -> Result<Value, Failure> {
        // ASKING only applies to the next command, and the connection is shared, so pipeline the
        // two. Clusters do not support `quarantine`, hence the plain form.
        let mut both = ::redis::pipe();
        both.cmd("ASKING").add_command(call(
            "EVAL",
            &script.source(Form::Plain).text,
            keys,
            arguments,
        ));
        let responses = self.connection.clone().send_packed_commands(&both, 0, 2).await;
        match responses.map_err(|error| self.classify_error(&error))?.pop() {
            Some(Value::ServerError(error)) => Err(self.classify_error(&error.into())),
            Some(response) => Ok(response),
            None => Err(Failure::strange_answer()),
        }
    }
}

/// `which` is the script's hash or source.
fn call(
    command: &str,
    which: &str,
    keys: &[impl ToRedisArgs],
    arguments: &[impl ToRedisArgs],
) -> Cmd {
    let count = 5 + keys.len() + arguments.len();
    let mut call = Cmd::with_capacity(count, 48 * count);
    call.arg(command).arg(which).arg(keys.len()).arg(keys).arg(arguments);
    call
}
