//! Builders for etcd requests and transactions. This module does no I/O.

use super::proto::{
    By, Compare, DeleteRequest, DeleteResponse, KeyValue, Operand, Operation, PutRequest,
    RangeRequest, RangeResponse, Relation, RequestOp, Response, ResponseOp, SortOrder, Target,
    TxnRequest, TxnResponse,
};

/// Most queues fit on one page of this size.
pub(super) const FIRST_PAGE_SIZE: i64 = 128;
/// Later pages are large, because for each one the server reads and sorts all keys under the lock's
/// name.
const LATER_PAGE_SIZE: i64 = 10_000;

pub(super) const MAX_ATTEMPTS: u32 = 32;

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

/// Runs `then` only if the session key is unchanged since `epoch` and the other conditions hold.
/// Writing the session key therefore neutralizes every older request.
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

/// A missing key has revision 0.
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

/// The condition that no key in the range was created after `revision`. With 0, it must be empty.
pub(super) fn none_after(range: &(Vec<u8>, Vec<u8>), revision: i64) -> Compare {
    Compare {
        range_end: range.1.clone(),
        ..compare(&range.0, Relation::Less, Operand::Create(revision.saturating_add(1)))
    }
}

/// Reads a range's first page in key order, so that the server need not read the rest to sort it.
pub(super) fn first_page(range: &(Vec<u8>, Vec<u8>)) -> RangeRequest {
    let (key, range_end) = range.clone();
    RangeRequest {
        key,
        range_end,
        limit: FIRST_PAGE_SIZE,
        by: By::Key.into(),
        ..RangeRequest::default()
    }
}

pub(super) fn names(first: Vec<u8>, end: Vec<u8>, max: i64) -> RangeRequest {
    RangeRequest {
        key: first,
        range_end: end,
        limit: max,
        by: By::Key.into(),
        keys_only: true,
        ..RangeRequest::default()
    }
}

/// Reads a page of a queue in creation order, from revision `from` to `until` (0 for no limit). For
/// a following page, `from` is the previous page's last revision, because one revision can create
/// several keys. See [`add_page`].
pub(super) fn page(range: &(Vec<u8>, Vec<u8>), from: i64, until: i64) -> RangeRequest {
    RangeRequest {
        key: range.0.clone(),
        range_end: range.1.clone(),
        limit: if from == 0 { FIRST_PAGE_SIZE } else { LATER_PAGE_SIZE },
        order: SortOrder::Ascend.into(),
        by: By::Created.into(),
        min_create_revision: from,
        max_create_revision: until,
        ..RangeRequest::default()
    }
}

/// Appends a page to a queue, skipping keys that overlap with the previous page.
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

/// Reads a key if it was created no later than revision `until` (0 for no limit).
pub(super) fn get_until(key: &[u8], until: i64) -> RangeRequest {
    RangeRequest { max_create_revision: until, ..get(key) }
}

pub(super) fn put(key: &[u8], value: Vec<u8>, lease: i64) -> Operation {
    Operation::Put(PutRequest { key: key.to_vec(), value, lease, ignore_lease: false })
}

/// Updates a key if it was last modified at `changed`, and runs `otherwise` if not.
pub(super) fn replace(
    key: &[u8],
    changed: i64,
    value: Vec<u8>,
    otherwise: Vec<Operation>,
) -> TxnRequest {
    let untouched = compare(key, Relation::Equal, Operand::Mod(changed));
    txn(vec![untouched], vec![rewrite(key, value)], otherwise)
}

/// Updates an existing key and keeps its lease.
pub(super) fn rewrite(key: &[u8], value: Vec<u8>) -> Operation {
    Operation::Put(PutRequest { key: key.to_vec(), value, lease: 0, ignore_lease: true })
}

pub(super) fn delete(key: &[u8]) -> DeleteRequest {
    DeleteRequest { key: key.to_vec(), prev_kv: false }
}

/// Deletes a key and returns its previous value.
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
