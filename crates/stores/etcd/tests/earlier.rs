//! Holds of earlier and of newer versions.

use leasehold::{Client, ErrorKind, Fence, Grant};
use leasehold_core::{Claim, ClaimId, Left, Note, Place, SessionId};
use leasehold_scenes::node::{Node, claim, key, store};
use leasehold_testbed::Etcd;

/// The value of a hold, in 2145e984 and in 22aa289d.
const HELD: &str =
    r#"{"leasehold":1,"owner":"writer","note":"nightly","units":1,"limit":1,"granted":"here"}"#;

/// Writes a hold on `k` under a lease whose id the server chooses, as 2145e984 does.
fn hold(etcd: &Etcd, value: &str) -> (Node, Claim) {
    let granted = etcd.ctl_says(&["lease", "grant", "600"]);
    let lease = granted.split(' ').nth(1).unwrap().trim_start_matches('0');
    let claim = Claim::exclusive(ClaimId::from_random([7; 16]), key("k"), Note::default());
    let session = r#"{"leasehold":1,"by":"127a6b193efd46f13c73b09072716109"}"#;
    etcd.ctl(&["put", "--lease", lease, &format!("leasehold:session:{lease}"), session]);
    etcd.ctl(&["put", "--lease", lease, &format!("k/{lease}-{}", claim.id.to_hex()), value]);
    (Node { store: store(&etcd.url()), session: SessionId::new(lease) }, claim)
}

async fn shown_fence(node: &Node) -> u64 {
    node.store.inspect(&key("k")).await.unwrap().holders[0].fence.unwrap().get()
}

#[tokio::test]
async fn an_earlier_hold_excludes_and_shows_its_fence() {
    let etcd = Etcd::start();
    let (old, held) = hold(&etcd, HELD);
    let revision = etcd.revision();
    let (new, next) = (Node::new(&etcd.url()).await, claim("k"));
    assert_eq!(shown_fence(&new).await, revision * 256);
    assert!(matches!(new.attempt(&next).await, Place::Refused(_)));
    let client = Client::builder().url(&etcd.url()).build().unwrap();
    let token = format!("{}.50000.5000.1646a86a.{}", old.session.as_str(), held.id.to_hex());
    let standing = client.check(&Grant::from_token(key("k"), &token).unwrap()).await.unwrap();
    assert_eq!(standing.unwrap().fence, Some(Fence::new(revision * 256)));
    let leader = client.election("k").unwrap().leader().await.unwrap();
    assert_eq!(leader.unwrap().term, Some(Fence::new(revision * 256)));
    assert!(old.extends(&held).await);
    assert_eq!(old.leave(&held).await, Left::Released);
    let fence = new.acquire(&next).await.get();
    assert!(fence > revision * 256);
    assert_eq!(shown_fence(&new).await, fence);
}

#[tokio::test]
async fn a_newer_hold_is_told_from_a_damaged_one_and_both_exclude() {
    let etcd = Etcd::start();
    let new = Node::new(&etcd.url()).await;
    for (value, says) in [(r#"{"leasehold":2}"#, "Upgrade leasehold"), ("{", "corrupt")] {
        let (other, held) = hold(&etcd, value);
        assert!(matches!(new.attempt(&claim("k")).await, Place::Refused(_)));
        let error = other.store.amend(&other.session, &held).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Corrupt);
        assert!(error.to_string().contains(says), "{error}");
        assert_eq!(other.leave(&held).await, Left::Released);
    }
    new.acquire(&claim("k")).await;
}
