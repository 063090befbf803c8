//! The transactions, as data: pure.

use super::proto::{
    By, Compare, DeleteRequest, DeleteResponse, KeyValue, Operand, Operation, PutRequest,
    RangeRequest, RangeResponse, Relation, RequestOp, Response, ResponseOp, SortOrder, Target,
    TxnRequest, TxnResponse,
};

/// How many keys the first page of a line has. Most lines are shorter.
pub(super) const PAGE: i64 = 128;
/// How many keys each later page has. For each of these pages the server reads and sorts all keys
/// below the name of the lock.
const LATER: i64 = 10_000;

/// How often a transaction is repeated because other clients changed its keys meanwhile.
pub(super) const ROUNDS: u32 = 32;

impl From<Operation> for RequestOp {
    fn from(request: Operation) -> Self {
        Self { request: Some(request) }
    }
}

pub(super) fn txn(
    compare: Vec<Compare>,
    success: Vec<Operation>,
    failure: Vec<Operation>,
) -> TxnRequest {
    let ops = |requests: Vec<Operation>| requests.into_iter().map(RequestOp::from).collect();
    TxnRequest { compare, success: ops(success), failure: ops(failure) }
}

/// A transaction that does nothing if the session's key was changed since `epoch`, or if not all
/// other conditions are true. So a change of this key makes every older request harmless.
pub(super) fn in_epoch(
    session: &[u8],
    epoch: i64,
    provided: Vec<Compare>,
    then: Vec<Operation>,
    otherwise: Vec<Operation>,
) -> TxnRequest {
    let mut compare = vec![compare(session, Relation::Equal, Operand::Mod(epoch))];
    compare.extend(provided);
    txn(compare, then, otherwise)
}

/// Compares the revision of a key's creation or last change with the operand. A key that does not
/// exist has revision 0.
pub(super) fn compare(key: &[u8], relation: Relation, operand: Operand) -> Compare {
    let target = match operand {
        Operand::Create(_) => Target::Create,
        Operand::Mod(_) => Target::Mod,
    };
    Compare {
        relation: relation.into(),
        target: target.into(),
        key: key.to_vec(),
        operand: Some(operand),
        range_end: Vec::new(),
    }
}

pub(super) fn absent(key: &[u8]) -> Compare {
    compare(key, Relation::Equal, Operand::Create(0))
}

pub(super) fn present(key: &[u8]) -> Compare {
    compare(key, Relation::Greater, Operand::Create(0))
}

/// No key of the range was created after `revision`. After 0, the range is empty.
pub(super) fn none_after(range: &(Vec<u8>, Vec<u8>), revision: i64) -> Compare {
    Compare {
        range_end: range.1.clone(),
        ..compare(&range.0, Relation::Less, Operand::Create(revision.saturating_add(1)))
    }
}

/// The keys of a range by their names, as many as a page has. The server does not read the others.
pub(super) fn glance(range: &(Vec<u8>, Vec<u8>)) -> RangeRequest {
    let (key, range_end) = range.clone();
    RangeRequest { key, range_end, limit: PAGE, by: By::Key.into(), ..RangeRequest::default() }
}

/// The names of the first `most` keys of a range, without their values.
pub(super) fn names(first: Vec<u8>, end: Vec<u8>, most: i64) -> RangeRequest {
    RangeRequest {
        key: first,
        range_end: end,
        limit: most,
        by: By::Key.into(),
        keys_only: true,
        ..RangeRequest::default()
    }
}

/// A page of a line in the order of arrival: the contenders since the revision `from`, up to
/// `until` (0: no bound). For the page after another one, `from` is the last revision of that page,
/// because one revision may have created several keys: see [`add_page`].
pub(super) fn page(range: &(Vec<u8>, Vec<u8>), from: i64, until: i64) -> RangeRequest {
    RangeRequest {
        key: range.0.clone(),
        range_end: range.1.clone(),
        limit: if from == 0 { PAGE } else { LATER },
        order: SortOrder::Ascend.into(),
        by: By::Created.into(),
        min_create_revision: from,
        max_create_revision: until,
        ..RangeRequest::default()
    }
}

/// Adds a page to a line, without the keys that the page before had as well.
pub(super) fn add_page(line: &mut Vec<KeyValue>, page: Vec<KeyValue>) {
    let before = line.len();
    for kv in page {
        let same = |old: &&KeyValue| old.create_revision == kv.create_revision;
        if !line[..before].iter().rev().take_while(same).any(|old| old.key == kv.key) {
            line.push(kv);
        }
    }
}

pub(super) fn get(key: &[u8]) -> RangeRequest {
    RangeRequest { key: key.to_vec(), ..RangeRequest::default() }
}

/// Reads a key if it was created up to the revision `until` (0: no bound).
pub(super) fn get_until(key: &[u8], until: i64) -> RangeRequest {
    RangeRequest { max_create_revision: until, ..get(key) }
}

pub(super) fn put(key: &[u8], value: Vec<u8>, lease: i64) -> Operation {
    Operation::Put(PutRequest { key: key.to_vec(), value, lease, ignore_lease: false })
}

/// Changes the value of a key if the key was last changed at `changed`. Otherwise carries out
/// `otherwise`.
pub(super) fn replace(
    key: &[u8],
    changed: i64,
    value: Vec<u8>,
    otherwise: Vec<Operation>,
) -> TxnRequest {
    let untouched = compare(key, Relation::Equal, Operand::Mod(changed));
    txn(vec![untouched], vec![rewrite(key, value)], otherwise)
}

/// Changes the value of an existing key and keeps its lease.
pub(super) fn rewrite(key: &[u8], value: Vec<u8>) -> Operation {
    Operation::Put(PutRequest { key: key.to_vec(), value, lease: 0, ignore_lease: true })
}

pub(super) fn delete(key: &[u8]) -> DeleteRequest {
    DeleteRequest { key: key.to_vec(), prev_kv: false }
}

/// Deletes a key and returns it.
pub(super) fn take(key: &[u8]) -> Operation {
    Operation::Delete(DeleteRequest { prev_kv: true, ..delete(key) })
}

impl TxnResponse {
    pub(super) fn revision(&self) -> i64 {
        self.header.map_or(0, |header| header.revision)
    }

    fn each(self) -> impl Iterator<Item = Response> {
        self.responses.into_iter().filter_map(|ResponseOp { response }| response)
    }

    /// The answer of the nested transaction.
    pub(super) fn inner(self) -> Option<TxnResponse> {
        self.each().find_map(|response| match response {
            Response::Txn(txn) => Some(txn),
            _ => None,
        })
    }

    pub(super) fn ranges(self) -> impl Iterator<Item = RangeResponse> {
        self.each().filter_map(|response| match response {
            Response::Range(range) => Some(range),
            _ => None,
        })
    }

    /// The results of the only range and the only deletion.
    pub(super) fn range_and_deletion(self) -> (RangeResponse, DeleteResponse) {
        let (mut range, mut deletion) = (RangeResponse::default(), DeleteResponse::default());
        for response in self.each() {
            match response {
                Response::Range(found) => range = found,
                Response::Delete(found) => deletion = found,
                Response::Put(_) | Response::Txn(_) => {}
            }
        }
        (range, deletion)
    }
}

impl RangeResponse {
    pub(super) fn first(self) -> Option<KeyValue> {
        self.kvs.into_iter().next()
    }
}
