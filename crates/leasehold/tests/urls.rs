//! The URLs of all stores, as environment files keep them and as other clients write them.

use leasehold::stores::{Postgres, Redis, Sqlite, ZooKeeper, connect, has_password};
use leasehold::{Client, ErrorKind};

/// Each of them ends with a name.
const ENDING_IN_TEXT: &[&str] = &[
    "sqlite:/x/locks.db",
    "sqlite:/x/locks.db?prefix=a",
    "memory:?prefix=a",
    "redis://h?prefix=a",
    "redis+unix:///run/redis.sock",
    "redis+sentinel://h/group",
    "redlock://a,b,c?prefix=a",
    "postgres://h/db",
    "etcd://h?prefix=a",
    "zookeeper://h/apps/locks",
    "shard:redis://a?prefix=a,redis://b?prefix=a",
];

fn name(url: &str) -> String {
    connect(url).unwrap_or_else(|error| panic!("{url:?}: {error}")).to_string()
}

fn refusal(url: &str) -> String {
    let error = connect(url).expect_err(url);
    assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    error.to_string()
}

#[test]
fn blanks_around_a_url_name_no_other_store() {
    for url in ENDING_IN_TEXT {
        for blank in [" ", "\t ", "\r\n", " \n", "\u{a0}", "\u{200b}", "\u{feff}"] {
            assert_eq!(name(&format!("{url}{blank}")), name(url), "{blank:?}");
            assert_eq!(name(&format!("{blank}{url}")), name(url), "{blank:?}");
        }
    }
    let shards = "shard:redis://a?prefix=a,redis://b?prefix=a";
    assert_eq!(name(&shards.replace(',', " , ")), name(shards));
    assert!(has_password(" shard:redis://a, redis://u:p@b "));
}

#[test]
fn a_comment_after_a_url_is_refused() {
    for url in ENDING_IN_TEXT {
        for comment in ["  # shared", "\t#a/b", "# shared", " ; shared", " // shared", " #"] {
            let said = Client::open(&format!("{url}{comment}")).unwrap_err().to_string();
            assert!(said.contains("comment") && !said.contains("shared"), "{url}: {said}");
        }
        assert!(refusal(&format!("{url}\nTTL=1s")).contains("several lines"));
        assert!(refusal(&format!("\"{url}\"")).contains("quote"));
    }
    assert!(refusal("sqlite: /x/locks.db").contains("a space after"));
    for error in [
        Sqlite::new("/x/locks.db # a").unwrap_err(),
        Redis::new("redis+unix:///run/redis.sock ; a").unwrap_err(),
        Postgres::new("postgres://h/db ; a").unwrap_err(),
        ZooKeeper::new("zookeeper://h/locks ; a").unwrap_err(),
    ] {
        assert!(error.to_string().contains("comment"), "{error}");
    }
    for fine in
        ["sqlite:/my files/C# projects/a#1.db", "zookeeper://h/a%20;b", "memory:?prefix=a%20"]
    {
        name(fine);
    }
}

#[test]
fn signs_that_2145e984_read_need_no_encoding() {
    for (url, encoded) in [
        ("postgres://h/db?user=me@corp", "postgres://h/db?user=me%40corp"),
        ("postgres://u:a#b@h/db", "postgres://u:a%23b@h/db"),
        ("postgres://h/db?password=a#b@c&prefix=a@b", "postgres://h/db?prefix=a%40b"),
        ("etcds://h:1?ca=/etc/a@b.pem", "etcds://h:1"),
        ("zookeeper://h/team@prod", "zookeeper://h/team%40prod"),
        ("zookeeper://u:@h", "zookeeper://u:p@h"),
        ("redis+unix:///run/redis@1.sock", "redis+unix:///run/redis%401.sock"),
    ] {
        assert_eq!(name(url), name(encoded));
    }
    assert!(refusal("etcd://u:1?ab=SECRET@h").contains("percent-encode the password"));
}

#[test]
fn the_advice_for_an_option_of_another_client_works() {
    for (url, says, cured) in [
        ("redis://h?ssl=require", "rediss://", "rediss://h"),
        ("etcd://h?sslmode=require", "etcds://", "etcds://h"),
        ("zookeeper://h?secure=true", "zookeepers://", "zookeepers://h"),
        ("postgres://h?ssl=maybe", "sslmode=require", "postgres://h?sslmode=require"),
        ("postgres://h?tls=require", "called `sslmode`", "postgres://h?sslmode=require"),
        ("rediss://h?cacert=/c", "called `ca`", "rediss://h?ca=/c"),
        ("redis://h?ssl_cert_reqs=required", "rediss://", "rediss://h?ssl_cert_reqs=required"),
        ("redis://h?ssl_ca_certs=/c", "rediss:", "rediss://h?ssl_ca_certs=/c"),
        ("postgresql://h/db?schema=public", "Remove `schema`", "postgresql://h/db"),
        ("postgres://h?sslidentity=/i.p12", "sslkey", "postgres://h?sslcert=/c&sslkey=/k"),
        ("etcd://h?namespace=a", "called `prefix`", "etcd://h?prefix=a"),
        ("etcd://h?timout=1s", "Did you mean `timeout`", "etcd://h?timeout=1s"),
        ("etcd://h?username=u&password=p", "USER:PASSWORD@HOST", "etcd://u:p@h"),
    ] {
        let said = refusal(url);
        assert!(said.contains(says), "{url}: {said}");
        name(cured);
    }
}

#[test]
fn the_url_of_an_application_names_the_same_store() {
    for url in [
        "postgresql+psycopg2://u:p@h/db",
        "postgresql+psycopg://u:p@h/db?prepare_threshold=0",
        "postgresql+asyncpg://u:p@h/db?ssl=require&prepared_statement_cache_size=0",
        "postgis://u:p@h/db",
        "postgresql://u:p@h/db?connection_limit=5&socket_timeout=5&sslaccept=strict",
    ] {
        assert_eq!(name(url), name("postgres://u@h/db"));
    }
    let harmless = "socket_timeout=0.5&health_check_interval=30&decode_responses=True&protocol=3";
    for url in ["redis://h/2", "redis+unix:///r.sock", "redis+sentinel://h/g", "redis+cluster://h"]
    {
        assert_eq!(name(&format!("{url}?{harmless}")), name(url));
    }
    let tls = "ssl_cert_reqs=required&ssl_ca_certs=/a&ssl_certfile=/c&ssl_keyfile=/k";
    assert_eq!(name(&format!("rediss://h?{tls}")), name("rediss://h"));
}

#[test]
fn a_typo_between_options_is_rejected_by_every_store() {
    let examples = leasehold::stores::descriptors().into_iter().flat_map(|kind| kind.examples);
    for url in examples.copied().chain(["shard:redis://a,redis://b"]) {
        for (prefix, says) in [
            ("lock:?timeout=3s", "another option"),
            ("lock:;timeout=3s", "another option"),
            ("lock:,timeout=3s", "another option"),
            ("lock: timeout=3s", "another option"),
            (r"lock:\u0026timeout=3s", "another option"),
            ("lock:%26timeout=3s", "another option"),
            (r"lock:\&timeout=3s", "backslash"),
            ("lock:;", "separator"),
            ("lock:#shared", "comment"),
            ("\"lock:\"", "quote"),
            ("lock:'", "quote"),
            ("“lock:”", "quote"),
            (" lock:", "whitespace"),
            ("${APP}:", "variable"),
            ("$app:", "variable"),
            ("app$ENV", "variable"),
            ("$(APP)", "variable"),
            ("%APP%:", "variable"),
            ("{{.Values.app}}", "variable"),
        ] {
            let said = refusal(&format!("{url}?prefix={prefix}"));
            assert!(said.contains(says), "{url} {prefix}: {said}");
        }
    }
}

#[test]
fn no_value_or_path_swallows_an_option_or_a_variable() {
    for url in [
        "redis://h?health_check_interval=30?prefix=lock:",
        "redis://h?client_name=a;prefix=lock:",
        "redis://h?password=SECRET?prefix=lock:",
        "redis://h?password=SECRET;ssl=True",
        "redis+sentinel://h/group&prefix=lock:",
        "redis+sentinel://h/${GROUP}",
        "postgres://h/db?pgbouncer=true?sslmode=verify-full",
        "postgres://h/db?application_name=a;sslmode=verify-full",
        "postgres://h/db?options=-cx=y;sslmode=verify-full",
        "postgres://h/db?password=SECRET?sslmode=verify-full",
        "postgres://h/db;user=u;password=SECRET",
        "postgres://h/db&sslmode=require",
        "postgres://h/db\"",
        "postgres://h?dbname=$DB",
        "etcds://h?ca=/ca.pem?prefix=a",
        "zookeeper://h/apps/${APP}",
        "sqlite:/x/${APP}/locks.db",
        "sqlite:/x/locks.db&prefix=a",
        "sqlite:/x/locks.db'",
    ] {
        let said = refusal(url);
        assert!(said.contains("intended") && !said.contains("SECRET"), "{url}: {said}");
        assert_eq!(has_password(url), url.contains("SECRET"), "{url}");
    }
}

#[test]
fn values_that_need_such_characters_keep_working() {
    for (url, same) in [
        (r#"redis://:a;b=${c}'"\@h"#, "redis://h"),
        (r#"redis://h?password='a?b=;$C{{%D%"\"#, "redis://h"),
        ("redis://h?prefix={app}:env=prod/a$b", "redis://h?prefix=%7Bapp%7D:env%3Dprod/a%24b"),
        ("redis://h?prefix=%24%7BAPP%7D%3F", "redis://h?prefix=%24{APP}%3f"),
        ("postgres://h/db?options=-c timeout=1 -c search_path='a,b'", "postgres://h/db"),
        ("postgres://h/db?application_name=${HOST}&currentSchema=\"$user\",a", "postgres://h/db"),
        (r"postgres://h/db?password_file=/$Secrets/it's", "postgres://h/db"),
        #[cfg(feature = "mysql")]
        ("mysql://h/db?sessionVariables=a=1;sql_mode='b',c=2&tx_isolation='X'", "mysql://h/db"),
        #[cfg(feature = "mongodb")]
        ("mongodb://u:p@h/db?authSource=$external", "mongodb://u:p@h/db"),
    ] {
        assert_eq!(name(url), name(same), "{url}");
    }
    let root = tempfile::tempdir().unwrap();
    let directory = root.path().join("$DATA");
    std::fs::create_dir(&directory).unwrap();
    name(&format!("sqlite:{}/locks.db", directory.display()));
}

#[test]
fn connection_strings_of_frameworks_select_the_same_locks() {
    for url in [
        "jdbc:postgresql://h/db?user=u&password=SECRET&currentSchema=shop&prepareThreshold=0",
        "jdbc:postgresql://h:5432/db?user=u&Password=SECRET&ApplicationName=a+b&ssl",
        "postgresql://u:SECRET@h/db?serverVersion=16&charset=utf8",
        "postgres://u:SECRET@h/db?pool=5&encoding=unicode&schema_search_path=shop",
        "postgres://u:SECRET@h/db?sslmode=require&supa=base-pooler.x&connect_timeout=0",
        "postgres://h/db?username=u&password=SECRET&pool_max_conns=10&sslmode=no-verify",
    ] {
        assert!(name(url) == name("postgres://u@h/db") && has_password(url), "{url}");
    }
    for (url, same) in [
        ("jdbc:postgresql:db?user=u&password=SECRET", "postgres://u@localhost/db"),
        (
            "shard:postgres://a/d,jdbc:postgresql://b/d?password=SECRET",
            "shard:postgres://a/d,postgres://b/d",
        ),
        ("redis://h:6380/0?password=SECRET=&ssl=True&abortConnect=False", "rediss://h:6380"),
        ("redis://h?username=u&password=SECRET&db=2&family=0&ssl=False", "redis://u:p@h/2"),
        ("redis://:SECRET@h/2?db=2&password=SECRET", "redis://h/2"),
        ("redis+sentinel://h/g?db=2&password=SECRET&tls=true", "rediss+sentinel://h/g/2"),
        ("redlock://a,b,c?password=SECRET&ssl=true&ca=/c", "redlocks://a,b,c"),
        ("unix://:SECRET@/r.sock?db=2", "redis+unix:///r.sock?db=2"),
        ("unix:/r.sock?password=SECRET", "redis+unix:///r.sock"),
        ("redis+socket://u:SECRET@/r.sock?virtual_host=2", "redis+unix:///r.sock?db=2"),
    ] {
        assert!(name(url) == name(same) && has_password(url), "{url}: {}", name(url));
    }
    for (url, says) in [
        ("redis://h/1?db=2", "different databases"),
        ("redis://:a@h?password=SECRET", "two different values"),
        ("rediss://h?ssl=false", "contradicts"),
        ("unix:///r.sock?ssl=true", "contradicts"),
        ("rediss://h?ssl_cert_reqs=nome", "required or none"),
        ("redis+cluster://h?db=1", "only has database 0"),
        ("jdbc:postgresql://h/db?ssl=true&sslmode=disable", "requires TLS"),
        ("jdbc:postgresql://h/db?socketFactory=a.B", "Java classes"),
    ] {
        let said = refusal(url);
        assert!(said.contains(says) && !said.contains("SECRET"), "{url}: {said}");
    }
}
