//! The interface of a build as lines: one for each thing that a script or a caller can rely on.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use super::gateway::Gateway;
use super::owed::run;
use crate::lab::Lab;

pub(crate) type Lines = BTreeSet<String>;

/// Commands that print JSON, in an order in which each has something to say. `TOKEN` is that of the
/// first command.
const JSON: [&str; 21] = [
    "acquire held --note n",
    "check held --json --token TOKEN",
    "renew held --json --token TOKEN",
    "inspect held --json",
    "ls --json",
    "leader held --json",
    "why held --json",
    "release held --json --token TOKEN",
    "acquire broken",
    "break broken --yes --json",
    "once job --version v1 -- true",
    "pause job --reason r --for 1h",
    "jobs --json",
    "history --json",
    "history job --json",
    "history broken --json",
    "limit api --rate 3/day --json --wait",
    "advise job --json",
    "doctor --json",
    "fence check report --fence 2 --fences fences.db --json",
    "fence write report.csv --fence 2 --json",
];

/// `checkout` has the clients of this build.
pub(crate) fn of(program: &Path, checkout: &Path) -> Lines {
    let home = Lab::new();
    let lab = Lab::of(program, home.store());
    let mut lines = Lines::new();
    add_verb(&mut lines, &lab, "");
    add_json(&mut lines, &lab);
    if lines.contains("verb serve") {
        add_openapi(&mut lines, &lab);
        add_python(&mut lines, checkout);
        add_node(&mut lines, checkout);
    }
    if lines.contains("verb pipe") {
        super::pipe::add(&mut lines, &lab);
    }
    lines
}

/// Adds what the help of a verb and of the verbs below it names.
fn add_verb(lines: &mut Lines, lab: &Lab, verb: &str) {
    let mut help = run(lab, format!("{verb} --help").trim(), None).stdout;
    if verb.is_empty() {
        // A release without these topics has their text in its `--help`.
        help.extend(["help settings", "help exit-codes"].map(|line| run(lab, line, None).stdout));
    }
    let mut section = "";
    for line in help.lines() {
        let indent = line.len() - line.trim_start().len();
        let first = line.split_whitespace().next().unwrap_or_default();
        if indent == 0 && !line.is_empty() {
            section = line;
        } else if section.starts_with("Commands") && indent == 2 && first != "help" {
            let verb = format!("{verb} {first}");
            lines.insert(format!("verb {}", verb.trim()));
            add_verb(lines, lab, verb.trim());
        } else if section.starts_with("Exit codes") && indent == 2 && verb.is_empty() {
            let is_code = first.starts_with(|c: char| c.is_ascii_digit());
            lines.extend(is_code.then(|| format!("exit code {first}")));
        } else if section.contains("ptions") && (2..=6).contains(&indent) && first.starts_with('-')
        {
            // The options of every verb are listed once.
            let of =
                if section.contains("Options of every ") || verb.is_empty() { "*" } else { verb };
            let value = if line.contains('<') { " VALUE" } else { "" };
            let names = line.split([' ', ',', '[', '.']).filter(|word| word.starts_with('-'));
            let names = names.filter(|name| !["-h", "--help"].contains(name));
            lines.extend(names.map(|name| format!("flag {of} {name}{value}")));
        }
    }
    let words = help.split(|c: char| !c.is_ascii_uppercase() && c != '_');
    let variables = words.filter(|word| word.starts_with("LEASEHOLD_"));
    lines.extend(variables.map(|name| format!("variable {name}")));
}

fn add_json(lines: &mut Lines, lab: &Lab) {
    let mut token = None;
    for line in JSON {
        let ended = run(lab, &line.replace("TOKEN", token.as_deref().unwrap_or_default()), None);
        // A release may lack the verb or its `--json`.
        let Ok(said) = serde_json::from_str::<Value>(&ended.stdout) else { continue };
        token.get_or_insert_with(|| said["token"].as_str().unwrap().to_owned());
        let words = if line.starts_with("fence") { 2 } else { 1 };
        let verb = line.split(' ').take(words).collect::<Vec<_>>().join(" ");
        add_fields(lines, &format!("json {verb} "), &said);
    }
}

pub(crate) fn add_fields(lines: &mut Lines, path: &str, value: &Value) {
    lines.extend(Some(path.trim_end().to_owned()).filter(|_| !value.is_array()));
    let kind = match value {
        Value::Object(fields) => {
            return fields
                .iter()
                .for_each(|(name, v)| add_fields(lines, &format!("{path}.{name}"), v));
        }
        Value::Array(items) => {
            lines.insert(format!("{path}[]"));
            return items.iter().for_each(|item| add_fields(lines, &format!("{path}[]"), item));
        }
        // The findings of `doctor` depend on the machine, so any of their fields may be null.
        _ if value.is_null() || path.starts_with("json doctor") => return,
        Value::Bool(_) => "boolean",
        Value::Number(_) => "number",
        _ => "string",
    };
    lines.remove(path);
    lines.insert(format!("{path}: {kind}"));
}

fn add_openapi(lines: &mut Lines, lab: &Lab) {
    let api = Gateway::start(lab).get("openapi.json");
    add_description(lines, "route", &api["paths"]);
    add_description(lines, "schema", &api["components"]["schemas"]);
}

/// Adds each leaf of a part of the `OpenAPI` description, without its prose.
fn add_description(lines: &mut Lines, path: &str, part: &Value) {
    const PROSE: [&str; 5] = ["description", "summary", "example", "examples", "tags"];
    match part {
        Value::Object(fields) => {
            let is_names = path.ends_with(" properties");
            for (name, part) in fields.iter().filter(|(n, _)| is_names || !PROSE.contains(&&***n)) {
                add_description(lines, &format!("{path} {name}"), part);
            }
        }
        Value::Array(items) => {
            for item in items {
                let name = item["name"].as_str().map(|name| format!(" {name}"));
                add_description(lines, &format!("{path}{}", name.unwrap_or_default()), item);
            }
        }
        leaf => drop(lines.insert(format!("{path} = {leaf}"))),
    }
}

fn add_python(lines: &mut Lines, checkout: &Path) {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/upgrade/exports.py");
    let mut python = Command::new("python3");
    let said = python.arg("-B").arg(script).env("PYTHONPATH", checkout.join("clients/python"));
    let said = said.output().unwrap();
    assert!(said.status.success(), "{said:?}");
    lines
        .extend(String::from_utf8_lossy(&said.stdout).lines().map(|line| format!("python {line}")));
}

/// Adds the names in the declarations of the client for Node.
fn add_node(lines: &mut Lines, checkout: &Path) {
    let types = std::fs::read_to_string(checkout.join("clients/node/leasehold-client.d.mts"));
    let name = |text: &str| text.chars().take_while(|c| c.is_alphanumeric()).collect::<String>();
    let mut owner = String::new();
    for line in types.unwrap().lines() {
        if let Some((kind, rest)) = line.strip_prefix("export ").and_then(|l| l.split_once(' ')) {
            owner = name(rest);
            lines.insert(format!("node {kind} {owner}"));
        } else if let Some(member) = line.strip_prefix("  ") {
            let member = name(member.trim_start_matches("readonly "));
            lines.extend(Some(format!("node {owner}.{member}")).filter(|_| !member.is_empty()));
        }
    }
}
