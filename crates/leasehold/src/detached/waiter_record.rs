//! Compatibility with queue positions created by release 0.2.1, which kept a record for each
//! detached waiter.
//!
//! Its clients revoke a hold whose waiter record is overdue, so the record must be marked as
//! collected before the position is resumed.

use leasehold_core::{Key, Provided, Record};
use leasehold_store::error::Result;
use leasehold_store::store::Store;
use serde_json::{Value, json};

use crate::grant::Grant;
use crate::records::WAITER_OF;

/// Marks the record as collected. Returns `false` if a 0.2.1 client has started revoking the claim.
pub(super) async fn retire(store: &dyn Store, place: &Grant) -> Result<bool> {
    let key = Key::new(&[WAITER_OF, &place.claim.id.to_hex()].concat()).expect("it is short");
    let ttl = place.ttl();
    let text = json!({"leasehold": "waiter/1", "ttl_ms": ttl.as_millis(), "state": "collected"});
    let record = Record::new(text.to_string().as_bytes(), ttl * 3).expect("it is small");
    loop {
        let written = store.read(&key).await?.written;
        let found = written.as_ref().and_then(|it| serde_json::from_slice::<Value>(&it.value).ok());
        if let Some(found) = found.filter(|found| found["state"] != "waiting") {
            return Ok(found["state"] == "collected");
        }
        if store.write(&key, Provided::Unchanged(written.map(|it| it.version)), &record).await? {
            return Ok(true);
        }
    }
}
