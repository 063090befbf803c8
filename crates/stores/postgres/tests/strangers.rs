//! A pooler that nobody notices: it passes on the settings of the start, and gives each transaction
//! to another backend. The backends have the statements of a stranger.

use std::sync::Arc;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream, UnixStream};
use tokio::sync::{Mutex, OnceCell};

use super::*;

const BACKENDS: usize = 3;
const TTL: Duration = Duration::from_mins(1);

/// A message with its type and its length.
async fn message(from: &mut (impl AsyncReadExt + Unpin)) -> std::io::Result<Vec<u8>> {
    let mut message = vec![0; 5];
    from.read_exact(&mut message).await?;
    let length = u32::from_be_bytes(*message.last_chunk().unwrap()) as usize;
    message.resize(length + 1, 0);
    from.read_exact(&mut message[5..]).await?;
    Ok(message)
}

/// All messages up to the one after which the backend is ready again.
async fn answer(backend: &mut UnixStream) -> std::io::Result<Vec<u8>> {
    let mut answer = Vec::new();
    loop {
        let part = message(backend).await?;
        answer.extend_from_slice(&part);
        if part[0] == b'Z' {
            return Ok(answer);
        }
    }
}

/// The backends, which are made with the settings of the first client.
#[derive(Default)]
struct Pool {
    backends: OnceCell<(Vec<u8>, Vec<Mutex<UnixStream>>)>,
    turns: AtomicU64,
}

impl Pool {
    async fn serve(&self, mut client: TcpStream, socket: &std::path::Path) -> std::io::Result<()> {
        let mut login = vec![0; 4];
        client.read_exact(&mut login).await?;
        let length = u32::from_be_bytes(*login.first_chunk().unwrap()) as usize;
        login.resize(length, 0);
        client.read_exact(&mut login[4..]).await?;
        let begin = async || {
            let (mut greeting, mut backends) = (Vec::new(), Vec::new());
            for _ in 0..BACKENDS {
                let mut backend = UnixStream::connect(socket).await.unwrap();
                backend.write_all(&login).await.unwrap();
                greeting = answer(&mut backend).await.unwrap();
                backends.push(Mutex::new(backend));
            }
            (greeting, backends)
        };
        let (greeting, backends) = self.backends.get_or_init(begin).await;
        client.write_all(greeting).await?;
        loop {
            let mut request = Vec::new();
            while !matches!(request.last(), Some((b'S' | b'Q', _))) {
                let part = message(&mut client).await?;
                request.push((part[0], part));
            }
            let turn = self.turns.fetch_add(1, Ordering::Relaxed);
            let mut backend = backends[usize::try_from(turn).unwrap() % BACKENDS].lock().await;
            for (_, part) in request {
                backend.write_all(&part).await?;
            }
            let answer = answer(&mut backend).await?;
            drop(backend);
            client.write_all(&answer).await?;
        }
    }
}

/// Starts the pooler and returns its URL.
async fn pooler(server: &Server) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let socket = server.socket().join(format!(".s.PGSQL.{}", server.port()));
    let pool = Arc::new(Pool::default());
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            let (pool, socket) = (Arc::clone(&pool), socket.clone());
            tokio::spawn(async move { pool.serve(client, &socket).await });
        }
    });
    format!("{}?sslmode=disable", server.url_on(port))
}

/// Sends SQL to each backend.
async fn on_each(url: &str, sql: &str) {
    let client = dial(url).await;
    for _ in 0..BACKENDS {
        client.batch_execute(sql).await.unwrap();
    }
}

/// The names that drivers choose (`s0`, `s1` …), with the parameters of a claim. The answer looks
/// like a fence.
const STRANGE: &str = "DO $$ BEGIN FOR n IN 0..499 LOOP BEGIN \
     EXECUTE format('PREPARE s%s(uuid, uuid, text, bigint, bigint, text, text) AS \
         INSERT INTO public.strange VALUES ($3) RETURNING ''7''::text', n); \
     EXCEPTION WHEN duplicate_prepared_statement THEN END; END LOOP; END $$";

#[tokio::test]
async fn an_unnoticed_pooler_runs_no_statement_of_a_stranger() {
    let server = Server::start();
    server.psql("CREATE TABLE strange (key text); GRANT ALL ON strange TO app");
    let url = pooler(&server).await;
    let mut last = 7;
    for _ in 0..4 {
        let node = Node::with_ttl(&url, TTL).await;
        on_each(&url, STRANGE).await;
        for _ in 0..4 {
            let held = claim("k");
            let fence = node.acquire(&held).await.get();
            assert!(fence > last, "{fence} after {last}");
            last = fence;
            assert_eq!(server.psql("SELECT count(*) FROM leasehold.lines"), "1");
            assert_eq!(node.leave(&held).await, Left::Released);
        }
    }
    assert_eq!(server.psql("SELECT count(*) FROM strange"), "0");
}

/// Some poolers do this between two clients.
#[tokio::test]
async fn a_hold_survives_the_loss_of_all_prepared_statements() {
    let server = Server::start();
    let url = pooler(&server).await;
    let node = Node::with_ttl(&url, TTL).await;
    let held = claim("k");
    node.acquire(&held).await;
    on_each(&url, "DEALLOCATE ALL").await;
    assert_eq!(node.leave(&held).await, Left::Released);
    node.acquire(&claim("k")).await;
    assert_eq!(server.psql("SELECT count(*) FROM leasehold.lines"), "1");
}
