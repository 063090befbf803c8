//! Proxies that send reads to a standby, and clusters with several primaries.

use leasehold::ErrorKind;
use leasehold_scenes::node::key;
use leasehold_testbed::Pgpool;

use super::*;

/// Pgpool-II took some requests for reads, and with a list of writing functions all of them.
#[tokio::test(flavor = "multi_thread")]
async fn pgpool_sends_no_request_to_the_standby() {
    let primary = Server::start();
    let standby = Server::options().standby_of(&primary, "standby").start();
    for settings in ["", "write_function_list = 'nextval,setval'"] {
        let pgpool = Pgpool::before(&primary, &standby, settings);
        let node = Node::new(&primary.url_on(pgpool.port())).await;
        let (held, next) = (claim("k"), claim("k"));
        node.acquire(&held).await;
        node.waits(&next).await;
        assert_eq!(node.store.keys("").await.unwrap(), [key("k")]);
        assert_eq!(node.store.awaited("").await.unwrap(), [key("k")]);
        assert!(node.store.is_awaited(&held.key).await.unwrap());
        assert!(node.extends(&held).await);
        assert_eq!(node.leave(&held).await, Left::Released);
        node.wait(&next).await;
        node.store.close(&node.session).await.unwrap();
    }
}

/// A row in the catalog imitates the extension.
#[tokio::test]
async fn a_database_with_several_primaries_is_refused() {
    let server = Server::start();
    Node::new(&server.url()).await;
    server.psql(
        "INSERT INTO pg_extension (oid, extname, extowner, extnamespace, extrelocatable, \
         extversion) VALUES (99999, 'spock', 10, 11, false, '5')",
    );
    let error = soon(client(&server.url()).mutex("k").unwrap().lock()).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unsupported, "{error:?}");
    assert!(error.to_string().contains("spock"), "{error:?}");
}
