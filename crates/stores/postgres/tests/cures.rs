//! Errors that say what to do. Each test does it, word for word.

use leasehold::ErrorKind;

use super::access::refusal;
use super::*;

/// A role without rights, whose name needs quotes.
fn guest(server: &Server) -> String {
    server.psql("CREATE ROLE \"Guest-1\" LOGIN PASSWORD 'hush-4712'");
    server.url_as("Guest-1", "hush-4712", &format!("127.0.0.1:{}", server.port()), "locks")
}

/// The statements in a message that begin with these words.
fn statements(text: &str, begin: &str) -> String {
    let each = text.split(begin).skip(1).map(|rest| rest.split(';').next().unwrap());
    each.flat_map(|rest| [begin, rest, ";"]).collect()
}

/// Once, the role was refused after the grants too, because of the owner.
#[tokio::test]
async fn one_message_has_all_that_a_role_without_rights_needs() {
    let server = Server::start();
    server.psql("ALTER DEFAULT PRIVILEGES FOR ROLE app REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC");
    let (url, owner) = (guest(&server), raw(&server).await);
    for (exists, says) in [(false, "?owner=ITS_NAME"), (true, "?owner=app")] {
        server.psql("DROP SCHEMA IF EXISTS leasehold CASCADE");
        if exists {
            owner.batch_execute(&schema_sql()).await.unwrap();
        }
        let text = refusal(&url).await.to_string();
        assert!(text.ends_with(says) && !text.contains("?schema="), "{text}");
        if !exists {
            assert!(text.contains("`leasehold schema | psql`"), "{text}");
            owner.batch_execute(&schema_sql()).await.unwrap();
        }
        owner.batch_execute(&statements(&text, "GRANT ")).await.unwrap();
        Node::new(&format!("{url}?owner=app")).await.acquire(&claim("k")).await;
    }
}

#[tokio::test]
async fn the_printed_sql_lets_roles_lock_in_another_schema() {
    let server = Server::start();
    let url = format!("{}?schema=order", guest(&server));
    let text = refusal(&url).await.to_string();
    assert!(text.contains("`leasehold schema --schema order | psql`"), "{text}");
    server.psql(&setup_sql("order", &["Guest-1"]).unwrap());
    Node::new(&url).await.acquire(&claim("k")).await;
    for (schema, role) in [("public", "app"), ("a\"b", "app"), ("s", ""), ("s", "a\nb")] {
        assert_eq!(setup_sql(schema, &[role]).unwrap_err().kind(), ErrorKind::Invalid);
    }
}

#[tokio::test]
async fn the_sql_in_a_refusal_ends_the_refusal() {
    let server = Server::options().config("wal_level", "logical").start();
    let url = guest(&server);
    for (cause, begin) in [
        (
            "CREATE PUBLICATION everything FOR ALL TABLES; COMMIT; \
             SELECT pg_create_logical_replication_slot('subscriber', 'pgoutput')",
            "CREATE SCHEMA ",
        ),
        ("REVOKE CONNECT ON DATABASE locks FROM PUBLIC", "GRANT "),
        ("ALTER ROLE \"Guest-1\" SET default_transaction_read_only = on", "ALTER ROLE "),
    ] {
        server.psql(cause);
        let text = refusal(&url).await.to_string();
        server.psql(&statements(&text, begin));
        Node::new(&url).await.acquire(&claim(begin)).await;
    }
    let text = refusal(&format!("{url}?options=-c%20log_statement%3Dall")).await.to_string();
    assert!(text.contains("a setting in `options`. Remove that setting"), "{text}");
}

#[tokio::test]
async fn missing_rows_of_locks_are_made_again_as_advised() {
    let server = Server::start();
    let node = Node::new(&server.url()).await;
    let held = claim("k");
    node.acquire(&held).await;
    server.psql("DELETE FROM leasehold.locks");
    let error = node.try_enter(&claim("l"), Enter::Try).await.expect_err("there is no row");
    let cure = "DELETE FROM leasehold.life";
    assert!(format!("{error:?}").contains(cure), "{error:?}");
    server.psql(cure);
    node.acquire(&claim("l")).await;
    assert!(node.extends(&held).await);
}
