//! TLS: the servers that the store trusts, and the certificate that it shows them.

use std::path::Path;

use leasehold::{Error, ErrorKind};
use leasehold_testbed::certificates::Fault;
use leasehold_testbed::{Memory, Redis};

use crate::{Node, TTL, claim, store, terms};

async fn refused(url: &str) -> Error {
    store(url).open(&terms(TTL)).await.unwrap_err()
}

#[tokio::test]
async fn only_a_server_of_the_named_authority_is_trusted() {
    let server = Redis::options().tls().start();
    let made = server.certificates();
    let empty = made.ca().with_file_name("empty.pem");
    std::fs::write(&empty, "").unwrap();
    let trusting = |ca: &Path| format!("{}?ca={}", server.tls_url(), ca.display());
    Node::new(&trusting(&made.ca())).await.acquire(&claim("job")).await;
    for (url, kind) in [
        (trusting(&made.wrong_ca()), ErrorKind::Denied),
        // The system trusts many authorities, but not that of this test.
        (server.tls_url(), ErrorKind::Denied),
        (trusting(&empty), ErrorKind::Invalid),
        (trusting(Path::new("/nowhere/ca.pem")), ErrorKind::Invalid),
    ] {
        let error = refused(&url).await;
        assert_eq!(error.kind(), kind, "{url}: {error}");
    }
}

#[tokio::test]
async fn a_server_that_wants_a_certificate_is_shown_one() {
    let server = Redis::options().client_certificates().start();
    let made = server.certificates();
    let bare = format!("{}?ca={}", server.tls_url(), made.ca().display());
    let showing =
        |key: &Path| format!("{bare}&cert={}&key={}", made.client().display(), key.display());
    Node::new(&showing(&made.client_key())).await.acquire(&claim("job")).await;
    assert_eq!(refused(&bare).await.kind(), ErrorKind::Denied);
    assert_eq!(refused(&showing(&made.server_key())).await.kind(), ErrorKind::Invalid);
}

#[tokio::test]
async fn what_is_wrong_with_a_certificate_is_told() {
    let server = Redis::options().tls().start();
    let url = format!("{}?ca={}", server.tls_url(), server.certificates().ca().display());
    for (fault, says) in [
        (Fault::Expired, "certificate expired"),
        (Fault::Misnamed, "is for elsewhere.test, not for localhost"),
    ] {
        server.certificates().spoil(fault);
        server.restart(Memory::Kept);
        let error = refused(&url).await;
        assert_eq!(error.kind(), ErrorKind::Denied, "{error:?}");
        assert!(error.to_string().contains(says), "{fault:?}: {error}");
    }
}
