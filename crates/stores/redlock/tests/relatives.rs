//! Other servers that speak the protocol of Redis.

use leasehold::ErrorKind;
use leasehold_scenes::node::quiet_client;
use leasehold_scenes::redis::imitation::{INTEGERS, with_role, with_time};

use crate::{quorum, soon};

#[tokio::test]
async fn active_replicas_do_not_vote() {
    let (servers, mut ports) = (quorum(3), Vec::new());
    for server in servers.iter() {
        ports.push(with_role(server, "active-replica").await);
    }
    let client = quiet_client(&servers.url_on(|at, _| ports[at]));
    let error = soon(client.mutex("k").unwrap().lock()).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unsupported, "{error:?}");
    assert!(format!("{error:?}").contains("active-replica"), "{error:?}");
}

#[tokio::test]
async fn the_time_may_be_integers_as_at_dragonfly() {
    let (servers, mut ports) = (quorum(3), Vec::new());
    for server in servers.iter() {
        ports.push(with_time(server, INTEGERS).await);
    }
    let client = quiet_client(&servers.url_on(|at, _| ports[at]));
    soon(client.mutex("k").unwrap().lock()).await.unwrap().release().await.unwrap();
}
