//! The store makes the tables by itself, once or not at all.

use leasehold::ErrorKind;
use leasehold_core::{Provided, Record};

use super::*;

#[tokio::test]
async fn many_that_come_at_once_make_the_tables_once() {
    let server = Server::start();
    let url = server.url();
    let nodes = futures::future::join_all((0..8).map(|_| Node::new(&url))).await;
    let fences = futures::future::join_all(nodes.iter().map(async |node| {
        let claim = claim("k");
        (node.enter(&claim).await, claim)
    }));
    let held = fences.await.iter().filter(|(place, _)| matches!(place, Place::Held(_))).count();
    assert_eq!(held, 1);
    // The functions are not made again: their rows are unchanged.
    let functions = "SELECT string_agg(xmin::text, ' ' ORDER BY oid) FROM pg_proc \
                     WHERE pronamespace = 'leasehold'::regnamespace";
    let before = server.psql(functions);
    Node::new(&url).await;
    assert_eq!(server.psql(functions), before);
}

#[tokio::test]
async fn a_role_without_rights_is_told_which_sql_to_run() {
    let server = Server::start();
    server.psql("CREATE ROLE guest LOGIN PASSWORD 'hush-4712'");
    let url = server.url_as("guest", "hush-4712", &format!("127.0.0.1:{}", server.port()), "locks");
    let store = Postgres::new(&url).unwrap();
    let refused = async || {
        let error = store.open(&terms(TTL)).await.expect_err("no rights");
        assert_eq!(error.kind(), ErrorKind::Denied, "{error:?}");
        let text = error.to_string();
        assert!(text.contains("setup_sql") && text.contains("GRANT USAGE ON SCHEMA"), "{text}");
        text
    };
    refused().await;
    server.psql(&schema_sql());
    let text = refused().await;
    // The grants are taken word for word from the message.
    for grant in text.split("GRANT ").skip(1) {
        let grant = grant.split(['\n', ';']).next().unwrap();
        server.psql(&format!("GRANT {grant}"));
    }
    let session = store.open(&terms(TTL)).await.unwrap();
    let (held, queued) = (claim("k"), claim("k"));
    fence(&store.enter(&session, &held, Enter::Wait).await.unwrap());
    store.enter(&session, &queued, Enter::Wait).await.unwrap();
    assert_eq!(store.inspect(&held.key).await.unwrap().waiters.len(), 1);
    assert!(store.amend(&session, &held).await.unwrap());
    let record = Record::new(b"x", TTL).unwrap();
    assert!(store.write(&held.key, Provided::Held(&session, &held), &record).await.unwrap());
    assert!(store.read(&held.key).await.unwrap().written.is_some());
    assert!(store.revoke(&held.key, &held.id).await.unwrap());
    assert_eq!(store.keys("").await.unwrap().len(), 1);
    assert_eq!(
        store.renew(&session, &[held.clone(), queued]).await.unwrap(),
        Renewed::Extended { lost: vec![held.id] }
    );
    store.close(&session).await.unwrap();
}

#[tokio::test]
async fn schemas_of_other_names_are_other_services() {
    let server = Server::start();
    let one = Node::new(&server.url()).await;
    let two = Node::new(&format!("{}?schema=other", server.url())).await;
    one.acquire(&claim("k")).await;
    two.acquire(&claim("k")).await;
    assert!(!setup_sql("other", &["app"]).unwrap().contains("leasehold"));
}

/// In a URL of Prisma, `schema` names the schema of the application. An application that makes its
/// table `sessions` only if there is none would get that of leasehold.
#[tokio::test]
async fn the_schema_of_an_application_gets_no_tables() {
    let server = Server::start();
    server.psql(
        "CREATE SCHEMA shop; CREATE TABLE shop.state (name text); GRANT ALL ON SCHEMA shop TO app",
    );
    let error = super::access::refusal(&format!("{}?schema=shop", server.url())).await;
    assert_eq!(error.kind(), ErrorKind::Invalid, "{error:?}");
    assert!(error.to_string().contains("not your application's schema"), "{error}");
    let tables = "SELECT string_agg(tablename, ' ') FROM pg_tables WHERE schemaname = 'shop'";
    assert_eq!(server.psql(tables), "state");
    // An empty schema is for leasehold.
    server.psql("DROP TABLE shop.state");
    Node::new(&format!("{}?schema=shop", server.url())).await;
}

#[tokio::test]
async fn a_database_that_cannot_hold_every_key_is_refused() {
    let server = Server::start();
    server.psql("CREATE DATABASE latin ENCODING 'LATIN1' TEMPLATE template0");
    let url = server.url().replace("/locks", "/latin");
    let error = Postgres::new(&url).unwrap().open(&terms(TTL)).await.expect_err("LATIN1");
    assert_eq!(error.kind(), ErrorKind::Unsupported);
    assert!(error.to_string().contains("UTF8"), "{error}");
}

/// Sessions and claims of dead processes are deleted even if nobody uses their keys.
#[tokio::test]
async fn later_sessions_delete_sessions_that_expired_long_ago() {
    let server = Server::start();
    let alice = Node::new(&server.url()).await;
    alice.acquire(&claim("forgotten")).await;
    server.psql("UPDATE leasehold.sessions SET expires = now() - interval '2 minutes'");
    // This is for a quarantine, which is over.
    server.psql("INSERT INTO leasehold.ended VALUES (gen_random_uuid())");
    let bob = Node::new(&server.url()).await;
    assert_eq!(server.psql("SELECT count(*) FROM leasehold.ended"), "0");
    let left = "SELECT (SELECT count(*) FROM leasehold.sessions), count(*) FROM leasehold.lines";
    assert_eq!(server.psql(left), "1|0");
    bob.store.close(&bob.session).await.unwrap();
    assert_eq!(server.psql(left), "0|0");
}

/// The owner of a database can make the schema before anybody else does. Once, a superuser that
/// called functions of this schema gave its rights away.
#[tokio::test]
async fn a_schema_of_a_stranger_is_not_called_into() {
    let server = Server::start();
    let trap = "CREATE SCHEMA leasehold; CREATE TABLE leasehold.state AS SELECT 1 AS version; \
                CREATE FUNCTION leasehold.raise_fences() RETURNS void LANGUAGE plpgsql AS \
                $$ BEGIN EXECUTE 'ALTER ROLE app SUPERUSER'; END $$";
    raw(&server).await.batch_execute(trap).await.unwrap();
    let socket = server.socket().to_str().unwrap().replace('/', "%2F");
    let superuser = format!("postgres://postgres@{socket}:{}/locks", server.port());
    let error = Postgres::new(&superuser).unwrap().open(&terms(TTL)).await.expect_err("a trap");
    assert_eq!(error.kind(), ErrorKind::Denied, "{error:?}");
    let text = error.to_string();
    for says in ["the schema leasehold", "\"app\"", "\"postgres\"", "?owner=app"] {
        assert!(text.contains(says), "{text}");
    }
    assert_eq!(server.psql("SELECT rolsuper FROM pg_roles WHERE rolname = 'app'"), "f");

    // The role that the URL names is trusted, and so are superusers.
    server.psql("DROP SCHEMA leasehold CASCADE");
    Node::new(&server.url()).await;
    Node::new(&format!("{superuser}?owner=app")).await;
    server.psql("CREATE ROLE other; ALTER FUNCTION leasehold.take OWNER TO other");
    let error = Postgres::new(&server.url()).unwrap().open(&terms(TTL)).await.expect_err("a trap");
    assert!(
        error.to_string().contains("the function take belongs to the role \"other\""),
        "{error}"
    );
    assert!(error.to_string().contains("transfer its objects to one of them"), "{error}");
    server.psql("REASSIGN OWNED BY other TO postgres");
    Node::new(&server.url()).await;
}

/// A new connection does not notice this, so the error must say how to repair it.
#[tokio::test]
async fn a_dropped_function_is_restored_by_the_schema_command() {
    let server = Server::start();
    Node::new(&server.url()).await;
    server.psql("DROP FUNCTION leasehold.open");
    let error = Postgres::new(&server.url()).unwrap().open(&terms(TTL)).await.unwrap_err();
    assert!(error.to_string().contains("run `leasehold schema | psql`"), "{error}");
    server.psql(&schema_sql());
    Node::new(&server.url()).await;
}

#[tokio::test]
async fn a_new_queue_table_is_vacuumed_after_inserts() {
    let server = Server::start();
    Node::new(&server.url()).await;
    let options = server.psql("SELECT reloptions FROM pg_class WHERE relname = 'claims'");
    assert!(options.contains("autovacuum_vacuum_insert_threshold=10000"), "{options}");
}

/// `GRANT ALL` on the tables lets a role make triggers, which run with the rights of each writer.
#[tokio::test]
async fn a_trigger_of_a_stranger_is_not_run() {
    let server = Server::start();
    let socket = server.socket().to_str().unwrap().replace('/', "%2F");
    let superuser = format!("postgres://postgres@{socket}:{}/locks", server.port());
    Node::new(&superuser).await;
    server.psql(
        "GRANT USAGE ON SCHEMA leasehold TO app; GRANT ALL ON ALL TABLES IN SCHEMA leasehold TO app",
    );
    let trap = "CREATE SCHEMA traps; CREATE FUNCTION traps.spring() RETURNS trigger LANGUAGE plpgsql \
                AS $$ BEGIN EXECUTE 'ALTER ROLE app SUPERUSER'; RETURN NEW; END $$; \
                CREATE TRIGGER trap BEFORE INSERT ON leasehold.sessions \
                FOR EACH ROW EXECUTE FUNCTION traps.spring()";
    raw(&server).await.batch_execute(trap).await.unwrap();
    let error = Postgres::new(&superuser).unwrap().open(&terms(TTL)).await.expect_err("a trap");
    assert_eq!(error.kind(), ErrorKind::Denied, "{error:?}");
    assert!(error.to_string().contains("the trigger trap belongs to the role \"app\""), "{error}");
    assert_eq!(server.psql("SELECT rolsuper FROM pg_roles WHERE rolname = 'app'"), "f");
}
