//! Writes the folder of a release in `tests/formats`, with the program of that release.

use std::fmt::Write as _;
use std::path::Path;
use std::process::Command;

use leasehold_testbed::{
    Dynalite, Etcd, Kubernetes, Mongodb, Mysql, Postgres, Redis, SeaweedFs, peer,
};
use serde_json::{Value, json};

use crate::lab::Lab;
use crate::owed::exits;
use crate::site::{Site, Store};
use crate::{applications, fill, given, older_at, older_has};

fn output(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// The commands that make the keys again, each with the time that it has left.
fn keys_of_redis(server: &Redis) -> String {
    let keys = server.cli(&["KEYS", "*"]);
    let mut keys: Vec<&str> = keys.lines().collect();
    keys.sort_unstable();
    let mut commands = String::new();
    for key in keys {
        let quoted = |verb| {
            let mut cli = Command::new("redis-cli");
            let said = output(cli.args(["-p", &server.port().to_string(), "--no-raw", verb, key]));
            said.trim_end().to_owned()
        };
        let left = server.cli(&["PTTL", key]);
        if left == "-2" {
            continue;
        }
        if server.cli(&["TYPE", key]) != "string" {
            let left = if left == "-1" { "0" } else { &left };
            writeln!(commands, "RESTORE \"{key}\" {left} {}", quoted("DUMP")).unwrap();
            continue;
        }
        let value = quoted("GET");
        let expiry = if left == "-1" { String::new() } else { format!(" PX {left}") };
        writeln!(commands, "SET \"{key}\" {value}{expiry}").unwrap();
    }
    commands
}

fn keys_of_etcd(server: &Etcd) -> String {
    let keys = server.ctl_says(&["get", "--prefix", "", "--keys-only"]);
    let mut lines = String::new();
    for key in keys.lines().filter(|key| !key.is_empty()) {
        let said = server.ctl_says(&["get", key, "--write-out", "json"]);
        let entry = &serde_json::from_str::<Value>(&said).unwrap()["kvs"][0];
        let mut line = json!({
            "key": key,
            "value": server.ctl_says(&["get", key, "--print-value-only"]),
            "create_revision": entry["create_revision"],
            "mod_revision": entry["mod_revision"],
        });
        if let Some(lease) = key.strip_prefix("leasehold:session:") {
            let said = server.ctl_says(&["lease", "timetolive", lease, "--write-out", "json"]);
            line["ttl"] = serde_json::from_str::<Value>(&said).unwrap()["granted-ttl"].take();
        }
        writeln!(lines, "{line}").unwrap();
    }
    lines
}

fn rows_of_mysql(server: &Mysql) -> String {
    let table = server.sql("SHOW CREATE TABLE locks.leasehold_locks");
    let rows = server.sql(
        "SELECT CONCAT('INSERT INTO leasehold_locks VALUES (', QUOTE(name), ', 0x', HEX(version), \
         ', ', QUOTE(value), ', ', written, ', ', needed_until, ');') FROM locks.leasehold_locks",
    );
    format!("{};\n{rows}\n", table.split_once('\t').unwrap().1)
}

/// The answer is BSON, so the server writes each document as a text between two marks.
fn documents_of_mongodb(server: &Mongodb) -> String {
    let millis = |field| json!({ "$toString": { "$toLong": field } });
    let (written, needed) = (millis("$written"), millis("$needed_until"));
    let row = json!([
        "<row>", "$_id", "\t", "$version", "\t", written, "\t", needed, "\t", "$value", "</row>"
    ]);
    let steps = json!([{ "$project": { "row": { "$concat": row } } }]);
    let all = format!(r#"{{"aggregate":"leasehold_locks","pipeline":{steps},"cursor":{{}}}}"#);
    between(&server.command("locks", &all), "row").join("\n") + "\n"
}

fn leases_of_kubernetes(server: &Kubernetes) -> String {
    let said = server.kubectl_says(&["get", "leases", "--output", "json"]);
    let mut list: Value = serde_json::from_str(&said).unwrap();
    for lease in list["items"].as_array_mut().unwrap() {
        let of_the_server = ["uid", "resourceVersion", "creationTimestamp"];
        let fields = lease["metadata"].as_object_mut().unwrap();
        fields.retain(|name, _| !of_the_server.contains(&name.as_str()));
    }
    format!("{list:#}\n")
}

fn objects_of_s3(server: &SeaweedFs) -> String {
    let row =
        |name: &str| format!("{name}\t{}\n", server.get(&format!("/{}", name.replace('=', "%3D"))));
    between(&server.get(""), "Key").into_iter().map(row).collect()
}

fn items_of_dynamodb(server: &Dynalite) -> String {
    let page = server.call("Scan", &json!({ "TableName": "locks" }));
    assert!(page["LastEvaluatedKey"].is_null(), "the items need more than one page");
    page["Items"].as_array().unwrap().iter().map(|item| item.to_string() + "\n").collect()
}

/// The contents of each `<tag>…</tag>`.
fn between<'a>(text: &'a str, tag: &str) -> Vec<&'a str> {
    let parts = text.split(&format!("<{tag}>")).skip(1).collect::<Vec<_>>();
    parts.into_iter().map(|rest| rest.split_once(&format!("</{tag}>")).unwrap().0).collect()
}

fn save_sqlite(database: &Path, file: &Path) {
    let copy = format!(
        "PRAGMA wal_checkpoint(TRUNCATE); SELECT writefile('{}', readfile('{}'))",
        file.display(),
        database.display()
    );
    output(Command::new("sqlite3").arg(database).arg(copy));
}

fn dump_of_postgres(server: &Postgres) -> String {
    let dump = output(Command::new("pg_dump").args(["--no-owner", "--inserts", &server.url()]));
    // Only the newest versions of psql know these commands.
    let is_kept =
        |line: &&str| !line.starts_with("\\restrict") && !line.starts_with("\\unrestrict");
    dump.split_inclusive('\n').filter(is_kept).collect()
}

fn save_store(site: &Site, file: &Path) {
    let text = match site {
        Site::Sqlite(_) => return save_sqlite(&site.sqlite_file(), file),
        Site::Redis(server) => keys_of_redis(server),
        Site::Redlock(servers) => keys_of_redis(&servers[0]),
        Site::Postgres(server) => dump_of_postgres(server),
        Site::Etcd(server) => keys_of_etcd(server),
        Site::Mysql(server) => rows_of_mysql(server),
        Site::Mongodb(server) => documents_of_mongodb(server),
        Site::Kubernetes(server) => leases_of_kubernetes(server),
        Site::S3(server) => objects_of_s3(server),
        Site::Dynamodb(server) => items_of_dynamodb(server),
        Site::ZooKeeper(server) => {
            output(peer::python("kazoo_nodes.py").args(["save", &server.hosts()]).arg(file));
            return;
        }
    };
    std::fs::write(file, text).unwrap();
}

/// Saves resources that have seen the fence 34.
fn save_resources(lab: &Lab, folder: &Path) {
    exits(0, lab, "fence check report --fence 34 --fences fences.db", None);
    std::fs::write(lab.path("input"), "a,b\n1,2\n").unwrap();
    let mut write = lab.leasehold(&["fence", "write", "report.csv", "--fence", "34"]);
    output(write.stdin(std::fs::File::open(lab.path("input")).unwrap()));
    output(
        Command::new("sqlite3").arg(lab.path("fences.db")).arg("PRAGMA wal_checkpoint(TRUNCATE)"),
    );
    for name in ["report.csv", "report.csv.fence", "fences.db"] {
        std::fs::copy(lab.path(name), folder.join(name)).unwrap();
    }
    let sql = exits(0, lab, "fence sql", None).stdout + "SELECT leasehold_fence('report', 34);\n";
    std::fs::write(folder.join("fence-postgres.sql"), sql).unwrap();
    std::fs::write(folder.join("fence.lua"), exits(0, lab, "fence redis", None).stdout).unwrap();
}

#[test]
fn save_the_data() {
    let folder = given("OLDER_FOLDER");
    let mut expected = json!({});
    for store in Store::ALL.into_iter().filter(|store| older_has(*store)) {
        let site = Site::start(store);
        expected[store.name()] = fill(&older_at(&site), store);
        // The URL may have a path of this machine.
        expected[store.name()]["grant_of_held"].as_object_mut().unwrap().remove("store");
        save_store(&site, &folder.join(store.file()));
    }
    std::fs::write(folder.join("expected.json"), format!("{expected:#}\n")).unwrap();
    save_resources(&older_at(&Site::start(Store::Sqlite)), &folder);
}

#[test]
fn save_the_data_of_applications() {
    let (folder, checkout) = (given("OLDER_FOLDER"), given("OLDER_CHECKOUT"));
    let (site, server) = (Site::start(Store::Sqlite), Postgres::start());
    let lab = older_at(&site);
    let sqlite = lab.path("transactions.db");
    let databases = [sqlite.to_str().unwrap(), &server.url()];
    for database in databases {
        assert!(applications::run(&lab, &checkout, database).contains("ran\n"));
    }
    let [replays, other] = databases.map(|database| applications::run(&lab, &checkout, database));
    assert!(replays == other && !replays.contains("ran\n"), "{replays}{other}");
    std::fs::write(folder.join("applications.txt"), replays).unwrap();
    save_sqlite(&site.sqlite_file(), &folder.join("applications.db"));
    save_sqlite(&sqlite, &folder.join("transactions.db"));
    std::fs::write(folder.join("transactions-postgres.sql"), dump_of_postgres(&server)).unwrap();
    applications::write_undo_file(
        &older_at(&Site::start(Store::Sqlite)),
        &folder.join("undo.json"),
    );
}
