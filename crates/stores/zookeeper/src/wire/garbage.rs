//! Property tests: parsing any bytes from a server returns a value or an error, and never panics.

use proptest::prelude::*;

use super::message::{Request, connected, read};

/// Generates bytes that often look like small lengths.
fn bytes() -> impl Strategy<Value = Vec<u8>> {
    let byte = prop_oneof![4 => Just(0), 2 => 0_u8..12, 1 => any::<u8>(), 1 => Just(0xff)];
    proptest::collection::vec(byte, 0..160)
}

proptest! {
    #![proptest_config(ProptestConfig {
        failure_persistence: None,
        ..ProptestConfig::with_cases(2_000)
    })]

    #[test]
    fn any_bytes_of_a_server_can_be_read(bytes in bytes()) {
        let path = String::from("/k");
        let both = vec![Request::Check { path: path.clone() }, Request::Touch];
        let _ = read(&bytes).map(drop);
        let _ = connected(&bytes);
        for request in [
            Request::Data { path: path.clone(), watch: true },
            Request::Children { path: path.clone() },
            Request::Exists { path: path.clone() },
            Request::Set { path: path.clone(), data: Vec::new(), version: 1 },
            Request::Sync { path },
            Request::Together(both),
        ] {
            let _ = request.decode_response(&bytes);
        }
    }
}
