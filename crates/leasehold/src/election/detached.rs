//! The office of a process that has a [`Grant`] and no [`Leader`](super::Leader).

use std::num::NonZeroU32;

use leasehold_core::{Fence, Note};
use leasehold_store::error::{ErrorKind, Result};

use super::Election;
use super::history::OfficeChange;
use crate::grant::Grant;
use crate::{metrics, records};

/// Elections with a detached hold of [`Election::lock`], as
/// [`Client::claim`](crate::Client::claim) makes it.
impl Election {
    /// Tells the observers that the holder leads, or that it is about to resign. Returns whether
    /// the hold is still ours. After an error the same call may be repeated.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future leaves it open whether observers are told.
    ///
    /// # Errors
    ///
    /// If the store cannot be reached or refuses, and [`ErrorKind::Invalid`] if the record of the
    /// key belongs to something else.
    pub async fn announce(&self, grant: &Grant, resigns: bool) -> Result<bool> {
        let (handle, key) = (self.lock.handle(), self.lock.key());
        let holder = handle.holder(key).await?;
        let ours = holder.filter(|holder| holder.claim == Some(grant.claim.id));
        let Some(ours) = ours else { return Ok(false) };
        let term = grant.fence_of(&ours).or(grant.fence()).unwrap_or(Fence::new(0));
        if !resigns {
            metrics::leads(&handle.settings().groups, key, term);
        }
        let change = || OfficeChange {
            term: term.get(),
            owner: ours.owner.as_str().to_owned(),
            note: ours.note.as_str().to_owned(),
            resigned: resigns,
        };
        match self.history_with(change).await? {
            Some(record) => records::write(handle, key, grant.provided_held(), &record).await,
            None => Ok(true),
        }
    }

    /// Changes the note of the leader and tells the observers. Returns whether the hold is still
    /// ours. After an error the same call may be repeated.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future leaves it open which note counts, and whether observers are told.
    ///
    /// # Errors
    ///
    /// As for [`Election::announce`], and [`ErrorKind::Invalid`] for an invalid note.
    pub async fn proclaim(&self, grant: &Grant, note: &str) -> Result<bool> {
        let (handle, key) = (self.lock.handle(), self.lock.key());
        let attempt = "change the note of";
        let note = Note::new(note)
            .map_err(|error| self.lock.error(ErrorKind::Invalid, attempt, error.to_string()))?;
        let claim = grant.claim.amended(note, NonZeroU32::MAX);
        let amending = handle.store().amend(&grant.session, &claim);
        let amended = handle.shared.answered(attempt, amending).await;
        Ok(amended.map_err(|error| error.about(key))? && self.announce(grant, false).await?)
    }
}
