//! Reads a lock's queue, finds a claim's position in it, and chooses whom the claim must watch. The
//! queue is the lock's holders and waiters (*contenders*), in the order their keys were created.

use leasehold_core::line::{self, Share, holders};
use leasehold_core::{Ahead, Fence, Key};
use leasehold_store::error::{ErrorKind, Result};

use super::layout::Contender;
use super::procedure::{RANGE, TXN};
use super::proto::{Header, KeyValue, Operation};
use super::wire::Wire;
use super::{fence, layout, txn};

/// A claim that would need more watches than this watches the whole queue instead.
const MAX_WATCHES: usize = 16;
/// This many key names make a response of about a megabyte.
const NAME_PAGE_SIZE: i64 = 10_000;
/// By default, a transaction allows 128 operations.
const MAX_FETCHED_BY_NAME: usize = 100;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Admission {
    Fits,
    Behind(Ahead, WatchTargets),
}

/// The contenders whose deletion or amendment may let the claim in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum WatchTargets {
    /// The contender directly ahead of an exclusive claim.
    Next {
        key: Vec<u8>,
        /// Whether this contender is first in the queue, so that its deletion grants the claim.
        first: bool,
    },
    Any(Vec<Vec<u8>>),
    Whole,
}

pub(super) async fn read(wire: &Wire, attempt: &'static str, key: &Key) -> Result<Vec<Contender>> {
    let page = wire.call(attempt, &RANGE, txn::first_page(&layout::child_range(key))).await?.body;
    if !page.more {
        return Ok(contenders(key, page.kvs));
    }
    let (kvs, _) = read_all_pages(wire, attempt, key, &page.kvs, 0, b"").await?;
    Ok(contenders(key, kvs))
}

/// Reads a queue that does not fit on its first `page`. Includes the contenders created up to
/// revision `until` (0 for no limit), and stops at the key `own` if it exists.
///
/// Also returns the last response's revision. Only that one proves a grant, because another claim
/// may have been granted and released between two pages. `own` is always in that response.
pub(super) async fn read_all_pages(
    wire: &Wire,
    attempt: &'static str,
    key: &Key,
    page: &[KeyValue],
    until: i64,
    own: &[u8],
) -> Result<(Vec<KeyValue>, i64)> {
    let is_crowded = page.iter().any(|kv| !layout::is_contender(key, &kv.key));
    if is_crowded && let Some(found) = read_contenders_by_name(wire, attempt, key, until).await? {
        return Ok(found);
    }
    let below = layout::child_range(key);
    // Revisions start at 1.
    let (mut line, mut from) = (Vec::new(), 1);
    loop {
        let page = wire.call(attempt, &RANGE, txn::page(&below, from, until)).await?.body;
        let revision = revision_of(wire, attempt, page.header)?;
        let is_last = !page.more || page.kvs.iter().any(|kv| kv.key == own);
        let last = page.kvs.last().map(|kv| kv.create_revision);
        txn::add_page(&mut line, page.kvs);
        match last {
            Some(last) if !is_last => from = last,
            _ => return Ok((line, revision)),
        }
    }
}

/// Finds the contenders among many nested keys, which belong to other locks or an application. To
/// avoid fetching their values, it lists all names and then reads only the contenders, at one
/// revision. Returns `None` if there are too many contenders for one request.
async fn read_contenders_by_name(
    wire: &Wire,
    attempt: &'static str,
    key: &Key,
    until: i64,
) -> Result<Option<(Vec<KeyValue>, i64)>> {
    let (mut first, end) = layout::child_range(key);
    let mut names: Vec<Vec<u8>> = Vec::new();
    let listed = loop {
        let request = txn::names(first, end.clone(), NAME_PAGE_SIZE);
        let page = wire.call(attempt, &RANGE, request).await?.body;
        let last = page.kvs.last().map(|kv| kv.key.clone());
        let found = page.kvs.into_iter().map(|kv| kv.key);
        names.extend(found.filter(|name| layout::is_contender(key, name)));
        if names.len() > MAX_FETCHED_BY_NAME {
            return Ok(None);
        }
        match last {
            Some(mut next) if page.more => {
                next.push(0);
                first = next;
            }
            _ => break page.header,
        }
    };
    if names.is_empty() {
        return Ok(Some((Vec::new(), revision_of(wire, attempt, listed)?)));
    }
    let gets = names.iter().map(|name| Operation::Range(txn::get_until(name, until))).collect();
    let reply = wire.call(attempt, &TXN, txn::txn(Vec::new(), gets, Vec::new())).await?.body;
    let revision = revision_of(wire, attempt, reply.header)?;
    Ok(Some((reply.ranges().flat_map(|found| found.kvs).collect(), revision)))
}

/// Returns a response's revision. A missing one is an error, because a fencing token may be derived
/// from it.
pub(super) fn revision_of(
    wire: &Wire,
    attempt: &'static str,
    header: Option<Header>,
) -> Result<i64> {
    let missing =
        || wire.error(ErrorKind::Corrupt, attempt, "the server's response has no revision");
    header.map(|header| header.revision).ok_or_else(missing)
}

/// Decides whether a claim of size `own` fits behind `ahead`, which must be ordered oldest first.
pub(super) fn admission(ahead: &[Contender], own: Share) -> Admission {
    let shares = || ahead.iter().map(Contender::share);
    let holding = holders(shares().chain([own]));
    if holding > ahead.len() {
        return Admission::Fits;
    }
    let place = Ahead::new(
        Some(u32::try_from(ahead.len() - holding).unwrap_or(u32::MAX)),
        ahead.first().map(Contender::party),
        ahead.iter().take(holding.max(1)).any(|contender| contender.label.is_none()),
    );
    Admission::Behind(place, watch(ahead, own))
}

/// Returns a small subset of `ahead` that is enough to block `own`, if it is blocked.
pub(super) fn blockers(ahead: &[Contender], own: Share) -> Option<Vec<&Contender>> {
    // The nearest contenders stay longest, and a single exclusive one is enough.
    let mut candidates: Vec<_> = ahead.iter().rev().collect();
    candidates.sort_by_key(|contender| contender.share().units < contender.share().limit);
    let (mut units, mut limit) = (u64::from(own.units), own.limit);
    let last = candidates.iter().position(|contender| {
        units += u64::from(contender.share().units);
        limit = limit.min(contender.share().limit);
        units > u64::from(limit)
    })?;
    candidates.truncate(last + 1);
    Some(candidates)
}

/// Returns the queue's limit if it conflicts with `limit`.
///
/// The first leasehold claim sets the queue's limit. Other libraries' contenders have none, and
/// later claims with a different limit are about to withdraw.
pub(super) fn disagreement(ahead: &[Contender], limit: u32) -> Option<u32> {
    let first = ahead.iter().find(|contender| contender.label.is_some());
    line::disagreement(first.map(Contender::share), limit)
}

pub(super) fn share_changed(key: &Key, before: Option<KeyValue>, now: KeyValue) -> bool {
    let share = |kv| Contender::read(key, kv).map(|contender| contender.share());
    let new = now.create_revision == now.mod_revision;
    !new && before.and_then(share) != share(now)
}

fn watch(ahead: &[Contender], own: Share) -> WatchTargets {
    if let (true, Some(next)) = (own.units == own.limit, ahead.last()) {
        return WatchTargets::Next { key: next.key.clone(), first: ahead.len() == 1 };
    }
    // Watch the nearest contenders that, together with our units, exceed our limit. We cannot fit
    // until one of them gives up units. Watching only the contender directly ahead would miss other
    // releases, as it did in 28,511 of 60,000 simulated queues.
    let mut units = u64::from(own.units);
    let mut nearest = Vec::new();
    for contender in ahead.iter().rev() {
        units += u64::from(contender.share().units);
        nearest.push(contender.key.clone());
        if units > u64::from(own.limit) {
            break;
        }
    }
    if nearest.len() > MAX_WATCHES { WatchTargets::Whole } else { WatchTargets::Any(nearest) }
}

/// Handles a watched contender's deletion at `revision` for an exclusive claim. Returns a fencing
/// token if it was certainly the last one ahead. Otherwise the claim must reread the queue.
pub(super) fn fence_after_deletion(
    key: &Key,
    first: bool,
    revision: i64,
    before: Option<KeyValue>,
) -> Option<Fence> {
    // A sole holder had no contender ahead of it, and new claims only join at the back.
    let alone = || {
        before
            .and_then(|kv| Contender::read(key, kv))
            .is_some_and(|contender| contender.is_sole_holder())
    };
    (first || alone()).then(|| fence::of(revision))
}

pub(super) fn contenders(key: &Key, kvs: Vec<KeyValue>) -> Vec<Contender> {
    let mut line: Vec<Contender> =
        kvs.into_iter().filter_map(|kv| Contender::read(key, kv)).collect();
    line.sort_by_key(|contender| contender.created);
    line
}

/// Splits the keys under `K/` into the contenders ahead of the claim and the claim itself.
pub(super) fn place(
    key: &Key,
    kvs: Vec<KeyValue>,
    own: &[u8],
) -> (Vec<Contender>, Option<Contender>) {
    let mut line = contenders(key, kvs);
    let Some(at) = line.iter().position(|contender| contender.key == own) else {
        return (line, None);
    };
    let own = line.drain(at..).next();
    (line, own)
}

#[cfg(test)]
mod tests {
    use leasehold_core::{Claim, ClaimId, Key, Note};
    use proptest::prelude::*;
    use std::num::NonZeroU32;

    use super::super::fence::FenceMark;
    use super::super::layout::{Label, LeaseId};
    use super::*;

    const MUTEX: Share = Share { units: 1, limit: 1 };

    fn key() -> Key {
        Key::new("k").unwrap()
    }

    fn kv(n: u8, share: Share, granted: Option<FenceMark>) -> KeyValue {
        let id = ClaimId::from_random([n; 16]);
        let [units, limit] = [share.units, share.limit].map(|n| NonZeroU32::new(n).unwrap());
        let claim = Claim::counting(id, key(), Note::default(), units, limit).unwrap();
        KeyValue {
            key: LeaseId(1).claim_key(&key(), &id),
            create_revision: i64::from(n),
            mod_revision: i64::from(n),
            value: Label::new("", &claim, granted).to_bytes(),
            lease: 1,
        }
    }

    fn contender(n: u8, share: Share) -> Contender {
        Contender::read(&key(), kv(n, share, None)).unwrap()
    }

    fn foreign(n: u8) -> Contender {
        let kv = KeyValue {
            key: format!("k/{n}").into(),
            create_revision: n.into(),
            ..Default::default()
        };
        Contender::read(&key(), kv).unwrap()
    }

    #[test]
    fn a_mutex_watches_the_one_right_ahead() {
        let line = [contender(1, MUTEX), contender(2, MUTEX)];
        let Admission::Behind(ahead, watch) = admission(&line, MUTEX) else { panic!("it waits") };
        assert_eq!((ahead.rank, ahead.foreign), (Some(1), false));
        assert_eq!(ahead.holder, Some(line[0].party()));
        assert_eq!(watch, WatchTargets::Next { key: line[1].key.clone(), first: false });
        let Admission::Behind(_, watch) = admission(&line[..1], MUTEX) else { panic!("it waits") };
        assert_eq!(watch, WatchTargets::Next { key: line[0].key.clone(), first: true });
        assert_eq!(admission(&[], MUTEX), Admission::Fits);
    }

    #[test]
    fn a_foreign_contender_counts_as_the_whole_limit() {
        let of_nine = Share { units: 1, limit: 9 };
        let line = [foreign(1)];
        let Admission::Behind(ahead, _) = admission(&line, of_nine) else { panic!("it waits") };
        assert!(ahead.foreign);
        assert_eq!(ahead.rank, Some(0));
        let line = [contender(1, of_nine), foreign(2)];
        assert!(matches!(admission(&line, of_nine), Admission::Behind(..)));
    }

    #[test]
    fn the_first_claim_of_leasehold_sets_the_limit() {
        let of = |limit| Share { units: 1, limit };
        assert_eq!(disagreement(&[], 5), None);
        assert_eq!(disagreement(&[foreign(1)], 5), None, "it has no limit to disagree with");
        assert_eq!(disagreement(&[contender(1, of(5))], 5), None);
        assert_eq!(disagreement(&[contender(1, of(5))], 1), Some(5));
        assert_eq!(disagreement(&[foreign(1), contender(2, of(5))], 7), Some(5));
        // A conflicting claim that has not withdrawn yet does not cause rejections.
        assert_eq!(disagreement(&[contender(1, of(5)), contender(2, of(7))], 5), None);
    }

    #[test]
    fn fewer_units_are_news_and_a_note_is_none() {
        let of_nine = |units| Share { units, limit: 9 };
        let at = |revision, kv: KeyValue| KeyValue { mod_revision: revision, ..kv };
        let before = kv(2, of_nine(5), None);
        let marked = at(7, kv(2, of_nine(5), Some(FenceMark::Here)));
        assert!(!share_changed(&key(), Some(before.clone()), marked.clone()));
        assert!(share_changed(
            &key(),
            Some(before),
            at(7, kv(2, of_nine(1), Some(FenceMark::Here)))
        ));
        assert!(share_changed(&key(), None, marked), "what it was before is not known any more");
        assert!(!share_changed(&key(), None, kv(3, of_nine(1), None)), "it only came");
    }

    #[test]
    fn the_end_of_a_waiter_is_no_grant_while_others_are_ahead() {
        let waiting = kv(2, MUTEX, None);
        assert_eq!(fence_after_deletion(&key(), false, 9, Some(waiting.clone())), None);
        assert_eq!(fence_after_deletion(&key(), false, 9, None), None, "what it was is not known");
        let granted = Some(fence::of(9));
        assert_eq!(fence_after_deletion(&key(), true, 9, Some(waiting)), granted);
        assert_eq!(
            fence_after_deletion(&key(), false, 9, Some(kv(2, MUTEX, Some(FenceMark::At(7))))),
            granted
        );
        assert_eq!(
            fence_after_deletion(&key(), false, 9, Some(kv(2, MUTEX, Some(FenceMark::Here)))),
            granted
        );
        // One reader's release does not say whether other readers remain.
        let reader = Share { units: 1, limit: 9 };
        assert_eq!(
            fence_after_deletion(&key(), false, 9, Some(kv(2, reader, Some(FenceMark::Here)))),
            None
        );
    }

    #[test]
    fn a_claim_watches_as_many_contenders_as_are_in_its_way() {
        let of = |units, limit| Share { units, limit };
        let line = [contender(1, of(1, 5)), contender(2, of(2, 5))];
        let Admission::Behind(_, watch) = admission(&line, of(3, 5)) else { panic!("it waits") };
        let both = [&line[1], &line[0]].map(|contender| contender.key.clone());
        assert_eq!(
            watch,
            WatchTargets::Any(both.into()),
            "the claim fits once one of them has ended"
        );
        let many: Vec<Contender> = (1..=17).map(|n| contender(n, of(1, 40))).collect();
        let watches_all = |units| {
            matches!(admission(&many, of(units, 40)), Admission::Behind(_, WatchTargets::Whole))
        };
        assert_eq!([24, 25].map(watches_all), [true, false], "17 and 16 are in its way");
    }

    proptest! {
        /// Watching only the claim directly ahead loses wake-ups if the limit is above 1.
        #[test]
        fn no_wake_up_is_lost_when_the_limit_is_above_one(
            line in proptest::collection::vec((1_u32..4, 1_u32..6), 1..12),
            ends in proptest::collection::vec((any::<prop::sample::Index>(), any::<bool>()), 24),
        ) {
            let line: Vec<Contender> = (1..).zip(line)
                .map(|(n, (units, limit))| contender(n, Share { units: units.min(limit), limit }))
                .collect();
            let own = line.last().unwrap().share();
            let mut ahead = line[..line.len() - 1].to_vec();
            let mut standing = admission(&ahead, own);
            for (end, amends) in ends {
                let Admission::Behind(_, watch) = &standing else { break };
                let at = end.index(ahead.len());
                let ended = if amends {
                    let share = Share { units: 1, ..ahead[at].share() };
                    let n = u8::try_from(ahead[at].created).unwrap();
                    std::mem::replace(&mut ahead[at], contender(n, share))
                } else {
                    ahead.remove(at)
                };
                let told = match watch {
                    WatchTargets::Next { key, .. } => *key == ended.key,
                    WatchTargets::Any(keys) => keys.contains(&ended.key),
                    WatchTargets::Whole => true,
                };
                let now = admission(&ahead, own);
                if told {
                    standing = now;
                } else {
                    prop_assert!(now != Admission::Fits, "slept through the end of {:?}", ended);
                }
            }
        }
    }
}
