//! Amending a hold in place, by changing its note or reducing its units.

use std::num::NonZeroU32;

use leasehold_core::{Claim, Left};

use crate::Bench;
use crate::actor::{Actor, claim, note, share};

pub(crate) async fn amending_the_note_keeps_the_fencing_token(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let hold = claim("k");
    let fence = alice.holds(&hold).await;
    let waiting = claim("k");
    bob.waits(&waiting).await;
    for text in ["10.0.0.7:8080", "", "a\nb \"c\" \u{1F512}=&%"] {
        let amended = hold.amended(note(text), NonZeroU32::MIN);
        // Send it twice, like a retry after a lost response.
        assert!(alice.amend(&amended).await);
        assert!(alice.amend(&amended).await);
        let line = bob.inspect("k").await;
        let [holder] = &line.holders[..] else { panic!("expected one holder: {line:?}") };
        assert_eq!((holder.claim, holder.fence), (Some(hold.id), Some(fence)));
        assert_eq!(holder.note.as_str(), text);
        assert_eq!(line.waiters.len(), 1, "{line:?}");
    }
    assert_eq!(alice.holds(&hold).await, fence, "a retry changed the fencing token");
    assert_eq!(alice.leave(&hold).await, Left::Released);
    assert!(bob.until_held(&waiting).await > fence);
}

pub(crate) async fn amending_a_writer_to_a_reader_admits_readers(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let [reader, late] = [share("k", 1, u32::MAX), share("k", 1, u32::MAX)];
    let [writer, next] = [share("k", u32::MAX, u32::MAX), share("k", u32::MAX, u32::MAX)];
    let written = alice.holds(&writer).await;
    bob.waits(&reader).await;
    bob.waits(&next).await;
    bob.waits(&late).await;
    let reads = writer.amended(note("reads"), NonZeroU32::MIN);
    assert!(alice.amend(&reads).await);
    assert!(bob.until_held(&reader).await > written);
    let line = (vec![writer.id, reader.id], vec![next.id, late.id]);
    assert_eq!(bob.line("k").await, line, "only the first reader should join");
    assert_eq!(alice.inspect("k").await.holders[0].units, 1);
    // Amending does not add units.
    assert!(alice.amend(&writer).await);
    assert_eq!(bob.line("k").await, line);
    assert_eq!(alice.inspect("k").await.holders[0].units, 1);
    assert_eq!(alice.leave(&reads).await, Left::Released);
    bob.waits(&next).await;
    assert_eq!(bob.leave(&reader).await, Left::Released);
    bob.until_held(&next).await;
    bob.leave(&next).await;
    bob.until_held(&late).await;
}

pub(crate) async fn only_a_holder_can_amend(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let [hold, waiting, unknown] = [claim("k"), claim("k"), claim("k")];
    alice.holds(&hold).await;
    bob.waits(&waiting).await;
    let changed = |claim: &Claim| claim.amended(note("changed"), NonZeroU32::MIN);
    assert!(!bob.amend(&changed(&waiting)).await, "the claim is only waiting");
    assert!(!bob.amend(&changed(&unknown)).await, "the claim was never submitted");
    let mut elsewhere = changed(&hold);
    elsewhere.key = crate::actor::key("other");
    assert!(!alice.amend(&elsewhere).await, "the hold is on a different key");
    let line = alice.inspect("k").await;
    let notes = line.holders.iter().chain(&line.waiters).map(|party| party.note.as_str());
    assert!(notes.into_iter().all(|text| text == "from the suite"), "{line:?}");
    assert_eq!(alice.leave(&hold).await, Left::Released);
    assert!(!alice.amend(&changed(&hold)).await, "the claim was released");
    assert_eq!(bob.line("k").await, (vec![waiting.id], vec![]), "the amendment revived the hold");
    assert_eq!(alice.line("other").await, (vec![], vec![]));
}
