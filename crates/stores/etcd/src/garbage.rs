//! Property tests: parsing any stored data returns a value or an error, and never panics. Anyone
//! with access to the cluster can write under a lock's name.

use leasehold_core::Key;
use leasehold_core::line::Share;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use prost::Message as _;

use super::layout::{self, parse_claim_key};
use super::proto::{KeyValue, RangeResponse};
use super::{queue, txn};

fn bytes(texts: Vec<&'static str>) -> impl Strategy<Value = Vec<u8>> {
    let text = select(texts).prop_map(|text| text.as_bytes().to_vec());
    prop_oneof![8 => text, 1 => any::<Vec<u8>>()]
}

fn data() -> impl Strategy<Value = KeyValue> {
    let keys = vec![
        "k/694d-07070707070707070707070707070707",
        "k/-07070707070707070707070707070707",
        "k/1-0707",
        "k/694d",
        "k/a/b",
        "k/",
        "k",
    ];
    let values = vec![
        "",
        "10.0.0.7:8080",
        r#"{"leasehold":1,"owner":"a","note":"\u0000","units":1,"limit":1,"granted":"here"}"#,
        r#"{"leasehold":1,"owner":"","note":"","units":1,"limit":3,"granted":{"at":0}}"#,
        r#"{"leasehold":1,"owner":"","note":"","units":4294967295,"limit":4294967295}"#,
        r#"{"leasehold":1,"owner":"","note":"","units":0,"limit":0}"#,
        r#"{"leasehold":2}"#,
    ];
    let number = || prop_oneof![8 => 0_i64..9, 1 => any::<i64>(), 1 => Just(i64::MAX)];
    (bytes(keys), bytes(values), number(), number(), number()).prop_map(
        |(key, value, create_revision, mod_revision, lease)| KeyValue {
            key,
            create_revision,
            mod_revision,
            value,
            lease,
        },
    )
}

fn read(kvs: Vec<KeyValue>) {
    let key = Key::new("k").unwrap();
    for kv in &kvs {
        let _ = parse_claim_key(&kv.key);
        let _ = queue::fence_after_deletion(&key, false, kv.mod_revision, Some(kv.clone()));
        let _ = queue::share_changed(&key, kvs.first().cloned(), kv.clone());
        let _ = txn::none_after(&layout::child_range(&key), kv.create_revision);
    }
    let own = kvs[0].key.clone();
    let (ahead, _) = queue::place(&key, kvs, &own);
    for contender in &ahead {
        let _ = (contender.party(), contender.is_sole_holder());
    }
    for share in [Share::MUTEX, Share::READER, Share::WRITER] {
        let _ = (queue::admission(&ahead, share), queue::disagreement(&ahead, share.limit));
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        failure_persistence: None,
        ..ProptestConfig::with_cases(2_000)
    })]

    /// The second read has one corrupt byte in the response.
    #[test]
    fn any_data_of_a_server_can_be_read(
        kvs in proptest::collection::vec(data(), 1..6),
        at in any::<Index>(),
        byte in any::<u8>(),
    ) {
        let mut bytes = RangeResponse { kvs: kvs.clone(), ..RangeResponse::default() }.encode_to_vec();
        read(kvs);
        let at = at.index(bytes.len());
        bytes[at] = byte;
        if let Ok(RangeResponse { kvs, .. }) = RangeResponse::decode(&*bytes)
            && !kvs.is_empty()
        {
            read(kvs);
        }
    }
}
