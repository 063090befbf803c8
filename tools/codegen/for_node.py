"""Generates the Node client's options, their mapping to request fields, and its response types."""

import json
import re
import textwrap
from typing import NamedTuple

from .schema import NOTICE, Field, Schema, between_marks, fields_of_operation, fields_of_type

DECLARATIONS = "clients/node/leasehold-client.d.mts"
OPERATIONS = ["acquire", "acquire_all", "acquire_any", "campaign", "begin", "idempotent", "freeze"]

#: The fields that the client makes from the arguments of a call.
HIDDEN = {"key", "keys", "within", "migration", "trigger", "retry_of", "fingerprint"}
#: The fields of `HoldOptions`.
TERMS = {"ttl_ms", "wait_ms", "owner", "max_hold_ms", "on_deadlock"}
#: The options that are not forwarded to a gateway unchanged.
NOT_PLAIN = TERMS | {"detached"}
RENAMES = {"on_deadlock": "failOnDeadlock"}
KINDS = {"integer": "number", "object": "Record<string, unknown>"}
PROBLEM = "{ type: string; title: string; status: number; detail: string }"
RUN_STATES = '"running" | "succeeded" | "failed" | "interrupted" | "died" | "missed"'


class Answer(NamedTuple):
    """What the schema does not say about a response type."""

    source: str
    #: The fields that are always there, although the schema does not require them.
    always: str = ""
    #: The fields that are omitted instead of being `null`.
    never_null: str = ""
    #: The fields whose type is narrower than that of the schema.
    narrow: dict[str, str] | None = None


ANSWERS = {
    "Party": Answer("Party", "fence"),
    "LeaderInfo": Answer("Leader", "fence"),
    "Line": Answer("Line", "record", "quarantine_ms"),
    "Decision": Answer("Decision"),
    "PartyEvent<Name>": Answer(
        "Event",
        "owner note",
        "fence owner note changes problem",
        {"event": "Name", "changes": "undefined", "problem": "undefined"},
    ),
    "OtherEvent<Name>": Answer(
        "Event",
        "",
        "fence owner note changes problem",
        {"event": "Name", "problem": PROBLEM}
        | dict.fromkeys(["fence", "owner", "note"], "undefined"),
    ),
    "Job": Answer(
        "Job",
        "fence ended_unix_ms code next_unix_ms",
        "health health_reason pause due_unix_ms last_success_unix_ms overdue_unix_ms runs",
        {
            "state": f'{RUN_STATES} | "unknown"',
            "health": '"failed" | "overdue" | "too_long" | "retrying" | "paused" | "fine"',
        },
    ),
    "Pause": Answer("Pause", "until_unix_ms"),
    "PastRun": Answer(
        "PastRun",
        "fence ended_unix_ms duration_ms code",
        narrow={"state": RUN_STATES},
    ),
    "PastHold": Answer(
        "PastHold",
        "fence ended_unix_ms waited_ms broken_by reason",
        narrow={"state": '"held" | "released" | "lost" | "broken" | "died" | "ended"'},
    ),
    "History": Answer("History", narrow={"kind": '"lock" | "job" | "office"'}),
}


def camel(name: str) -> str:
    words = re.sub(r"_(.)", lambda found: found[1].upper(), name.removesuffix("_ms"))
    return RENAMES.get(name, words)


def options(schema: Schema, op: str) -> list[Field]:
    hidden = HIDDEN | ({"note"} if op == "campaign" else set())
    return [field for field in fields_of_operation(schema, op) if field.name not in hidden]


def comment(text: str, indent: str = "") -> str:
    if len(line := f"{indent}/** {text} */") <= 100:
        return f"{line}\n" if text else ""
    lines = "".join(f"{indent} * {line}\n" for line in textwrap.wrap(text, 97 - len(indent)))
    return f"{indent}/**\n{lines}{indent} */\n"


def type_of(schema: Schema, field: Field) -> str:
    words = schema["types"].get(field.kind, {}).get("enum", [])
    kind = f"({' | '.join(map(json.dumps, words))})" if words else KINDS.get(field.kind, field.kind)
    return f"{kind}[]" if field.is_list else kind


def options_interface(schema: Schema, head: str, op: str) -> str:
    members = []
    for field in options(schema, op):
        if field.name not in TERMS:
            text = re.sub(r"`(\w+_ms)`", lambda found: f"`{camel(found[1])}`", field.description)
            kind = "Duration" if field.name.endswith("_ms") else type_of(schema, field)
            member = f"  {camel(field.name)}?: {kind};\n"
            members.append(comment(text, "  ") + member)
    return f"export interface {head} {{\n{''.join(members)}}}\n"


def fewer_options(schema: Schema, name: str, op: str) -> str:
    own = {field.name for field in options(schema, op)}
    others = [f'"{camel(it.name)}"' for it in options(schema, "acquire") if it.name not in own]
    others += ['"untilCommit"'] if op == "campaign" else []
    return f"export type {name} = Omit<\n  LockOptions,\n  {' | '.join(others)}\n>;\n"


def answer_interface(schema: Schema, name: str, answer: Answer) -> str:
    members = []
    for field in fields_of_type(schema, answer.source):
        kind = (answer.narrow or {}).get(field.name, type_of(schema, field))
        if field.is_nullable and field.name not in answer.never_null.split():
            kind += " | null"
        own = camel(field.name) if name == "Decision" else field.name
        mark = "" if field.is_required or field.name in answer.always.split() else "?"
        text = "" if kind == "undefined" else field.description
        members.append(f"{comment(text, '  ')}  {own}{mark}: {kind};\n")
    about = comment(" ".join(schema["types"][answer.source]["description"].split()))
    return f"{about}export interface {name} {{\n{''.join(members)}}}\n"


def answers(schema: Schema) -> dict[str, Answer]:
    """The listed types, and the types of their fields."""
    found, waiting = dict(ANSWERS), list(ANSWERS.values())
    while waiting:
        for field in fields_of_type(schema, waiting.pop().source):
            own = schema["types"].get(field.kind, {})
            if "properties" in own and field.kind not in found:
                found[field.kind] = Answer(field.kind)
                waiting.append(found[field.kind])
    return found


def declarations(schema: Schema) -> str:
    terms = 'Omit<HoldOptions, "failOnDeadlock">'
    parts = [
        f"// {NOTICE}\n",
        options_interface(schema, "LockOptions extends HoldOptions", "acquire"),
        fewer_options(schema, "LocksOptions", "acquire_all"),
        fewer_options(schema, "PoolOptions", "acquire_any"),
        fewer_options(schema, "OfficeOptions", "campaign"),
        options_interface(schema, f"JobOptions extends {terms}", "begin"),
        options_interface(schema, f"IdempotencyOptions extends {terms}", "idempotent"),
        options_interface(schema, "FreezeOptions", "freeze"),
        *(answer_interface(schema, name, answer) for name, answer in answers(schema).items()),
    ]
    return "\n".join(parts)


def rows(table: dict[str, object]) -> str:
    return "".join(f"  {name}: {json.dumps(value)},\n" for name, value in table.items())


def tables(schema: Schema) -> str:
    fields: dict[str, object] = {}
    for field in (field for op in OPERATIONS for field in options(schema, op)):
        kind = "time" if field.name.endswith("_ms") else type_of(schema, field)
        own = {"field": field.name, "kind": kind}
        if field.name not in RENAMES and fields.setdefault(camel(field.name), own) != own:
            raise ValueError(f"two fields would be the option {camel(field.name)}; rename one")

    def names(without: set[str]) -> str:
        every = {op: [field.name for field in options(schema, op)] for op in OPERATIONS}
        return rows({op: [camel(it) for it in every[op] if it not in without] for op in every})

    decision = rows({camel(it.name): it.name for it in fields_of_type(schema, "Decision")})
    script = schema["constants"]["redis_fence_script"].splitlines(keepends=True)
    script_lines = "".join(f"  {json.dumps(line)},\n" for line in script)
    return f"""\
// {NOTICE}
"use strict";

/** @type {{Record<string, {{ field: string, kind: string }}>}} The field of each option. */
const FIELDS = {{
{rows(fields)}}};

/** The options of each request. */
const REQUESTS = {{
{names(set())}}};

/** The options that are forwarded to a gateway unchanged. */
const PLAIN = {{
{names(NOT_PLAIN)}}};

/** The field of each member of a `Decision`. */
const DECISION = {{
{decision}}};

const LINE = {json.dumps([field.name for field in fields_of_type(schema, "Line")])};

const MAX_RESULT_BYTES = {schema["constants"]["max_result_bytes"]};

const REDIS_FENCE_SCRIPT = [
{script_lines}].join("");

module.exports = {{
  DECISION, FIELDS, LINE, MAX_RESULT_BYTES, PLAIN, REDIS_FENCE_SCRIPT, REQUESTS,
}};
"""


def files(schema: Schema) -> dict[str, str]:
    keys = {"notice": NOTICE, "keys": schema["constants"]["redis_fence_keys"]}
    return {
        DECLARATIONS: between_marks(DECLARATIONS, "schema", declarations(schema)),
        "clients/node/src/schema.cjs": tables(schema),
        "clients/node/tests/native/fence-keys.json": json.dumps(keys) + "\n",
    }
