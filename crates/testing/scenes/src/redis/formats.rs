//! Data that other versions of leasehold wrote.

use leasehold::{Effect, ErrorKind};
use leasehold_core::{Claim, Enter, Fence, Left, Note, Place, SessionId};
use leasehold_testbed::Redis;

use crate::node::{Node, claim, key, soon, store};

/// Loads the strings of a fixture. Its holds last for longer than any test.
pub fn load(server: &Redis, fixture: &str) {
    for line in fixture.lines() {
        let line = line.strip_prefix("SET \"").and_then(|line| line.rsplit_once("\" PX "));
        let (name, value) = line.unwrap().0.split_once("\" \"").unwrap();
        server.cli(&["SET", name, &value.replace("\\\"", "\""), "PX", "3600000"]);
    }
}

/// Asserts that the hold on `held` in a 2145e984 fixture can be inspected, renewed and released.
/// `stored` reads the metadata stored next to the key.
pub async fn the_old_hold_goes_on(url: &str, fence: u64, stored: impl Fn() -> String) {
    let (other, before) = (Node::new(url).await, stored());
    let holder = other.store.inspect(&key("held")).await.unwrap().holders.remove(0);
    assert_eq!((holder.note.as_str(), holder.fence), ("nightly", Some(Fence::new(fence))));
    assert!(holder.owner.as_str().starts_with("writer:"), "{holder:?}");
    assert_eq!(other.store.keys("").await.unwrap(), [key("held")]);
    let Place::Refused(ahead) = other.attempt(&claim("held")).await else { panic!("it is held") };
    assert_eq!((ahead.foreign, ahead.holder.unwrap().claim), (false, holder.claim));

    let channel = before.split(' ').rev().nth(2).unwrap();
    let session = SessionId::new(&format!("{channel}.50000.writer%3A1"));
    let held = Claim::exclusive(holder.claim.unwrap(), key("held"), Note::default());
    let node = Node { store: store(url), session };
    assert!(soon(node.store.renew_hold(&node.session, &held)).await.unwrap());
    let next = claim("held");
    other.waits(&next).await;
    assert_eq!(node.leave(&held).await, Left::Released);
    assert!(other.wait(&next).await.get() > fence);
    assert_ne!(stored(), before);
}

/// Asserts that requests for `job` fail with an error that mentions `why`.
pub async fn is_refused_as(node: &Node, why: &str) {
    let error = node.try_enter(&claim("job"), Enter::Try).await.unwrap_err();
    let said = format!("{error:?}");
    assert_eq!(error.kind(), ErrorKind::Corrupt, "{said}");
    assert!(said.contains(why) && !said.contains("delete"), "{said}");
    if why == "newer" {
        assert_eq!(error.effect(), Effect::None, "{said}");
        assert_eq!(node.store.inspect(&key("job")).await.unwrap_err().kind(), ErrorKind::Corrupt);
    }
}
