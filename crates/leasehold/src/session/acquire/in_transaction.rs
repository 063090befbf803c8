//! Rejects lock requests from inside a fenced transaction's work. Such a lock would be released, and
//! such a job or idempotency key recorded as done, before the transaction commits.

use leasehold_core::Key;
use leasehold_store::error::{Error, ErrorKind, Result};

tokio::task_local! {
    static IS_INSIDE: bool;
}

pub(crate) fn inside<F: Future>(work: F) -> impl Future<Output = F::Output> {
    IS_INSIDE.scope(true, work)
}

/// Lets a fenced transaction's work use a lock, job or idempotency key that is independent of the
/// transaction, such as one for a card payment. It is released or recorded at once, even if the
/// transaction then rolls back.
///
/// ```
/// # leasehold::doc_test(async {
/// # let client = leasehold::Client::open("memory:")?;
/// let printer = client.mutex("printer")?;
/// let guard = leasehold::transaction::outside(printer.lock()).await?;
/// # Ok(()) });
/// ```
pub fn outside<F: Future>(call: F) -> impl Future<Output = F::Output> {
    IS_INSIDE.scope(false, call)
}

pub(super) fn ensure_outside(key: &Key) -> Result<()> {
    if !IS_INSIDE.try_with(|is_inside| *is_inside).unwrap_or_default() {
        return Ok(());
    }
    let detail = "it would end before the enclosing fenced transaction commits. Pass the key to \
                  `Client::transaction` or its `idempotent`, or if it guards no rows, wrap the call \
                  in `leasehold::transaction::outside`";
    Err(Error::new(ErrorKind::Invalid, "lock", detail).about(key))
}
