//! A cluster behind a proxy that looks like one server.

use futures::future::join_all;
use leasehold::Client;
use leasehold_core::Renewed;
use leasehold_testbed::RedisCluster;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use super::{cluster, key_of};
use crate::{Node, claim, soon};

/// The URL of a proxy before a node. Clients of the proxy do not learn that the node is in a
/// cluster. It forwards nothing to other nodes, so the node also gets the slot of the server's life.
async fn hide(cluster: &RedisCluster) -> String {
    cluster.begin_move("{hia}", 2, 0);
    cluster.move_keys("{hia}", 2, 0);
    cluster.end_move("{hia}", 2, 0);
    let node = cluster.nodes()[0].port();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        loop {
            let (client, _) = listener.accept().await.unwrap();
            let server = TcpStream::connect(("127.0.0.1", node)).await.unwrap();
            tokio::spawn(forward(client, server));
        }
    });
    format!("redis://127.0.0.1:{port}")
}

/// Forwards everything but the mode of the node in the answer to HELLO.
async fn forward(client: TcpStream, server: TcpStream) -> std::io::Result<()> {
    let (mut questions, mut to_client) = client.into_split();
    let (answers, mut to_server) = server.into_split();
    tokio::spawn(async move { tokio::io::copy(&mut questions, &mut to_server).await });
    let (mut answers, mut line) = (BufReader::new(answers), Vec::new());
    while answers.read_until(b'\n', &mut line).await? > 0 {
        let shown: &[u8] = if line == b"cluster\r\n" { b"proxied\r\n" } else { &line };
        to_client.write_all(shown).await?;
        line.clear();
    }
    Ok(())
}

/// Azure and Redis Enterprise offer such clusters. Once, a client that had two holds there lost
/// both, because the proxy refused to renew keys of several slots in one request.
#[tokio::test]
async fn a_cluster_that_looks_like_one_server_renews_all_holds() {
    let cluster = cluster();
    let url = hide(&cluster).await;
    let node = Node::new(&url).await;
    let [first, second, never] = [0, 1, 2].map(|number| claim(&key_of(0, number)));
    node.acquire(&first).await;
    node.acquire(&second).await;
    let lost = vec![never.id];
    let renewed = node.try_renew(&[first, never, second]).await.unwrap();
    assert_eq!(renewed, Renewed::Extended { lost });
    // This proxy only reaches one node, which lacks the record that closes a store.
    let client = Client::builder().url(&url).ignoring_closing().build().unwrap();
    let locks = [3, 4].map(|number| client.mutex(key_of(0, number)).unwrap());
    assert_eq!(soon(client.lock_all(locks)).await.unwrap().len(), 2);
}

/// Each refused batch costs its requests a round trip.
#[tokio::test]
async fn a_cluster_that_looks_like_one_server_refuses_one_batch() {
    let cluster = cluster();
    let node = Node::new(&hide(&cluster).await).await;
    cluster.nodes()[0].cli(&["CONFIG", "RESETSTAT"]);
    node.acquire(&claim(&key_of(0, 10))).await;
    let claims: Vec<_> = (0..10).map(|number| claim(&key_of(0, number))).collect();
    join_all(claims.iter().map(|claim| node.acquire(claim))).await;
    join_all(claims.iter().map(|claim| node.leave(claim))).await;
    let errors = cluster.nodes()[0].cli(&["INFO", "errorstats"]);
    assert!(errors.lines().any(|line| line.trim() == "errorstat_CROSSSLOT:count=1"), "{errors}");
}
