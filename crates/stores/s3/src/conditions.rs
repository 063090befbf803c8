//! Probes how a service handles conditional writes. Some services ignore conditions, and some
//! reject a matching `ETag` if it is quoted.

use std::collections::HashSet;
use std::sync::OnceLock;

use futures::future::join_all;
use leasehold_register::Swapped;
use leasehold_store::failure::Failure;
use leasehold_store::{Effect, ErrorKind, random};
use parking_lot::Mutex;

use crate::config::Cloud;
use crate::wire::{Version, Wire};

/// The object that probes write to. No key maps to this name.
pub(crate) const PROBE_OBJECT: &str = "leasehold.probe";
pub(crate) const UPGRADE_ADVICE: &str = "Upgrade it (MinIO to RELEASE.2025-09-07T16-13-09Z or \
                                  later), or use a different store (for Google Cloud Storage, use \
                                  gs://)";
const MAX_REJECTED_VERSIONS: usize = 4096;

/// A write whose condition is false.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum ProbeWrite {
    SecondCreation,
    WrongVersion,
    MissingObject,
}

#[derive(Default)]
struct Probe {
    /// The writes that the service has correctly rejected. They are not resent, so a probe finishes
    /// even at one write per second per object.
    rejected: Mutex<HashSet<ProbeWrite>>,
    /// Describes the condition that the service ignored. It is cached, because probing again could
    /// leave another object behind.
    fault: OnceLock<String>,
}

impl Probe {
    /// Describes the first condition that the service ignored, if any.
    async fn run(&self, wire: &Wire, wrong: &Version) -> Result<Option<&str>, Failure> {
        use ProbeWrite::{MissingObject, SecondCreation, WrongVersion};
        // A faulty service creates this object, so each probe needs a new name.
        let missing = &format!("{PROBE_OBJECT}.{:016x}", random::seed());
        let send = |write| async move {
            let name = if write == MissingObject { missing } else { PROBE_OBJECT };
            (write, wire.put(name, (write != SecondCreation).then_some(wrong), "{}").await)
        };
        let mut has_created = false;
        while self.fault.get().is_none() {
            let mut open = vec![SecondCreation, WrongVersion, MissingObject];
            open.retain(|write| !self.rejected.lock().contains(write));
            if open.is_empty() {
                return Ok(None);
            }
            let (mut accepted, mut failed) = (Vec::new(), None);
            for (write, outcome) in join_all(open.into_iter().map(send)).await {
                match outcome {
                    Ok(Swapped::Conflict) => _ = self.rejected.lock().insert(write),
                    Ok(Swapped::Written { .. }) => accepted.push(write),
                    Err(failure) => failed = Some(failure),
                }
            }
            let creates = accepted.contains(&SecondCreation);
            let fault = if accepted.contains(&MissingObject) {
                let fault = "created an object that was required to exist already (If-Match)";
                let is_gone = wire.delete(missing).await;
                if is_gone {
                    fault.to_owned()
                } else {
                    format!("{fault}, and kept it as {missing}")
                }
            } else if accepted.contains(&WrongVersion) {
                "replaced an object with a different version (If-Match)".to_owned()
            } else if creates && has_created {
                "replaced an object that was required not to exist (If-None-Match)".to_owned()
            } else {
                // If the probe object did not exist yet, creating it was valid. Repeat the version
                // test, because only now does the object have a version.
                if creates {
                    has_created = true;
                    self.rejected.lock().remove(&WrongVersion);
                }
                failed.map_or(Ok(()), Err)?;
                continue;
            };
            self.fault.get_or_init(|| fault);
        }
        Ok(self.fault.get().map(String::as_str))
    }
}

enum EtagForm {
    /// No update has succeeded yet. These versions were rejected in quoted form.
    Unknown(HashSet<Version>),
    Quoted,
    /// The service only accepts unquoted `ETag`s, as Ceph and Spaces do
    /// (<https://github.com/slatedb/slatedb/issues/1818>).
    Bare,
}

impl Default for EtagForm {
    fn default() -> Self {
        Self::Unknown(HashSet::new())
    }
}

#[derive(Default)]
pub(crate) struct Conditions {
    quoted: Probe,
    bare: Probe,
    form: Mutex<EtagForm>,
}

impl Conditions {
    /// Sends three writes with false conditions, and describes the fault if one is accepted.
    pub(crate) async fn find_ignored_condition(
        &self,
        wire: &Wire,
    ) -> Result<Option<&str>, Failure> {
        self.quoted.run(wire, &wire.impossible_version()).await
    }

    /// Calls [`Wire::put`] with the `ETag` form that the service accepts. If a rejected version is
    /// passed again, it was probably correct, so it is tried without quotes.
    pub(crate) async fn put(
        &self,
        wire: &Wire,
        name: &str,
        expected: Option<&Version>,
        text: &str,
    ) -> Result<Swapped<Version>, Failure> {
        let Some(version) = expected.filter(|_| wire.config.cloud == Cloud::Aws) else {
            return wire.put(name, expected, text).await;
        };
        let (is_bare, is_suspect) = match &mut *self.form.lock() {
            EtagForm::Unknown(rejected) => (false, rejected.remove(version)),
            form => (matches!(form, EtagForm::Bare), false),
        };
        let is_bare = is_bare || (is_suspect && self.checks_bare_etags(wire).await?);
        let condition = if is_bare { bare(version) } else { version.clone() };
        let (swapped, status) = wire.put_with_status(name, Some(&condition), text).await?;
        let mut form = self.form.lock();
        match (&mut *form, &swapped) {
            (EtagForm::Unknown(_), Swapped::Written { .. }) => {
                *form = if is_bare { EtagForm::Bare } else { EtagForm::Quoted };
            }
            // Only a 412 counts, because a 409 indicates a race and says nothing about the
            // condition.
            (EtagForm::Unknown(rejected), Swapped::Conflict) if !is_bare && status == 412 => {
                if rejected.len() >= MAX_REJECTED_VERSIONS {
                    rejected.clear();
                }
                rejected.insert(version.clone());
            }
            _ => {}
        }
        Ok(swapped)
    }

    /// Whether the service enforces conditions with unquoted `ETag`s. They need their own probe,
    /// because a service may ignore a condition that it considers malformed.
    async fn checks_bare_etags(&self, wire: &Wire) -> Result<bool, Failure> {
        self.bare.rejected.lock().insert(ProbeWrite::SecondCreation);
        match self.bare.run(wire, &bare(&wire.impossible_version())).await {
            Ok(fault) => Ok(fault.is_none()),
            Err(failure) if failure.kind == ErrorKind::Invalid => Ok(false),
            Err(failure) => Err(Failure { effect: Effect::None, ..failure }),
        }
    }

    /// Detects the `ETag` form on the probe object, because racing writes could not detect it.
    pub(crate) async fn wants_bare_etags(&self, wire: &Wire) -> bool {
        let stored = wire.get(PROBE_OBJECT).await.ok().and_then(|loaded| loaded.stored);
        if let Some(stored) = stored.filter(|_| wire.config.cloud == Cloud::Aws) {
            let update = || self.put(wire, PROBE_OBJECT, Some(&stored.version), "{}");
            if matches!(update().await, Ok(Swapped::Conflict)) {
                // The test lock will report any failure.
                let _ = update().await;
            }
        }
        matches!(*self.form.lock(), EtagForm::Bare)
    }
}

fn bare(version: &str) -> Version {
    version.trim_matches('"').to_owned()
}
