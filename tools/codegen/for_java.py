"""Generates the Java client's options, response types and constants."""

import json
import re
import textwrap

from .schema import NOTICE, Field, Schema, between_marks, fields_of_operation, fields_of_type

SOURCES = "clients/java/src/main/java/leasehold"
WIDTH = 120

#: Fields that are arguments of a call, or whose methods are written by hand.
BY_HAND = {"key", "wait_ms", "within", "on_deadlock"}
BY_HAND |= {"cron", "zone", "every_ms", "version", "migration", "trigger", "retry_of"}

#: Sentences that are added to the description of an option.
REMARKS = {
    "detached": "See `Hold.detach`.",
    "max_hold_ms": "The loss is signalled a twentieth of the TTL earlier, so the time must be "
    "longer than this.",
    "ttl_ms": "If the holder's machine fails, waiters are blocked for at most this long.",
}

#: The response types that calls return. The types of their fields are generated too.
ANSWERS = ["Decision", "Event", "Frozen", "History", "Job", "Leader", "Line", "Rebalance", "Retry"]

#: The released records with these names cannot gain fields, because a new component would change
#: their constructors, patterns and equality.
RENAMED = {name: f"{name}Details" for name in ("Decision", "Event", "Leader", "Party")}

#: The type of a field, its type in a list or an `Optional`, and its reader in `Answer`.
PLAIN = {
    "boolean": ("boolean", "Boolean", "Boolean.class::cast"),
    "integer": ("long", "Long", "Long.class::cast"),
    "number": ("double", "Double", "Answer::number"),
    "string": ("String", "String", "String.class::cast"),
    "Duration": ("Duration", "Duration", "Answer::duration"),
    "Instant": ("Instant", "Instant", "Answer::instant"),
    "object": ("Map<String, Object>", "Map<String, Object>", "Json::object"),
}

IMPORTS = [
    "java.time.Duration",
    "java.time.Instant",
    "java.util.List",
    "java.util.Map",
    "java.util.Optional",
    "leasehold.internal.Json",
]


def files(schema: Schema) -> dict[str, str]:
    of_a_lock = {field.name for field in fields_of_operation(schema, "acquire")}
    written = {
        f"{SOURCES}/{name}.java": between_marks(f"{SOURCES}/{name}.java", "options", text)
        for name, text in [
            ("LockOptions", options(schema, "acquire", "LockOptions", BY_HAND)),
            ("Schedule", options(schema, "begin", "Schedule", BY_HAND | of_a_lock)),
            (
                "IdempotencyKey",
                options(schema, "idempotent", "IdempotencyKey", of_a_lock | {"fingerprint"}),
            ),
        ]
    }
    written[f"{SOURCES}/internal/Constants.java"] = constants(schema)
    keys = {"notice": NOTICE, "keys": schema["constants"]["redis_fence_keys"]}
    written["clients/java/src/test/resources/redis-fence-keys.json"] = json.dumps(keys) + "\n"
    names = list(ANSWERS)
    for name in names:
        kinds = {kind_of(schema, field) for field in fields_of_type(schema, name)}
        names.extend(sorted(kinds - {*PLAIN, *names}))
        written[f"{SOURCES}/answers/{RENAMED.get(name, name)}.java"] = answer(schema, name)
    return written


def method_name(name: str) -> str:
    first, *rest = re.sub(r"(_unix)?_ms$", "", name).split("_")
    return first + "".join(word.capitalize() for word in rest)


def javadoc(text: str, indent: str = "    ") -> str:
    text = " ".join(text.split())
    text = text.replace("&", "&amp;").replace("<", "&lt;").replace("*/", "*&#47;")
    # Each field has the name of its method here, and an absent field is an empty `Optional`.
    text = re.sub(r"`(\w+_ms)`", lambda name: f"`{method_name(name[1])}`", text)
    text = re.sub(r"`null`", "empty", text.replace(". `null`", ". Empty"))
    text = re.sub(r"`([^`]*)`", "{@code\0\\1}", text)
    if len(f"{indent}/** {text} */") <= WIDTH:
        lines = [f"/** {text} */"]
    else:
        body = textwrap.wrap(text, WIDTH - len(indent) - 3, break_on_hyphens=False)
        lines = ["/**", *(f" * {line}" for line in body), " */"]
    return "".join(f"{indent}{line}\n" for line in lines).replace("\0", " ")


def kind_of(schema: Schema, field: Field) -> str:
    """A key of `PLAIN`, or the name of a type with fields."""
    if field.name.endswith("_ms"):
        return "Instant" if field.name.endswith("_unix_ms") else "Duration"
    if field.kind in PLAIN:
        return field.kind
    own = schema["types"].get(field.kind, {"type": "object"})
    return field.kind if "properties" in own else str(own["type"])


def options(schema: Schema, op: str, owner: str, left_out: set[str]) -> str:
    """The methods of the class `owner`. Each calls its `with` or its `withTime`."""
    forms = next(it["fields"] for it in schema["operations"] if it["op"] == op)
    methods = [f"    // {NOTICE}\n"]
    for field in fields_of_operation(schema, op):
        if field.name in left_out:
            continue
        kind, call = kind_of(schema, field), f'with("{field.name}", value)'
        if field.is_list or kind not in ("boolean", "integer", "number", "string", "Duration"):
            raise ValueError(f"`{field.name}` is no plain option; add it to BY_HAND in {__file__}")
        is_small = forms[field.name].get("format") == "int32"
        parameter = f"{'int' if is_small else PLAIN[kind][0]} value"
        if kind == "boolean":
            parameter, call = "", f'with("{field.name}", true)'
        elif kind == "Duration":
            parameter, call = "Duration time", f'withTime("{field.name[:-3]}", time)'
        methods.append(
            javadoc(f"{field.description} {REMARKS.get(field.name, '')}")
            + f"    public {owner} {method_name(field.name)}({parameter}) {{\n"
            + f"        return {call};\n    }}\n"
        )
    return "\n".join([*methods, ""])


def accessor(schema: Schema, field: Field) -> str:
    kind = kind_of(schema, field)
    name = RENAMED.get(kind, kind)
    plain, boxed, reader = PLAIN.get(kind, (name, name, f"value -> {name}.of(Json.object(value))"))
    if field.is_list:
        plain = boxed = f"List<{boxed}>"
        reader = f"listOf({reader})"
    is_certain = field.is_required and not field.is_nullable
    result, read = (plain, "required") if is_certain else (f"Optional<{boxed}>", "optional")
    return (
        javadoc(field.description)
        + f"    public {result} {method_name(field.name)}() {{\n"
        + f'        return {read}("{field.name}", {reader});\n    }}\n'
    )


def answer(schema: Schema, name: str) -> str:
    own = RENAMED.get(name, name)
    members = [
        f"    private {own}(Map<String, Object> json) {{\n        super(json);\n    }}\n",
        javadoc("Reads the fields of the gateway's JSON.")
        + f"    public static {own} of(Map<String, Object> json) {{\n"
        + f"        return new {own}(json);\n    }}\n",
        *(accessor(schema, field) for field in fields_of_type(schema, name)),
    ]
    body = "\n".join(members)
    code = re.sub(r"(?s)/\*\*.*?\*/", "", body)
    imports = [it for it in IMPORTS if re.search(rf"\b{it.rsplit('.', 1)[1]}\b", code)]
    # Java options take a Duration, so drop examples in milliseconds.
    about = re.sub(r"milliseconds since\s1970,\s", "", schema["types"][name]["description"])
    return (
        f"// {NOTICE}\npackage leasehold.answers;\n\n"
        + "".join(f"import {it};\n" for it in imports)
        + f"\n{javadoc(about, '')}public final class {own} extends Answer {{\n{body}}}\n"
    )


def constants(schema: Schema) -> str:
    values = schema["constants"]
    script = values["redis_fence_script"].replace("\\", "\\\\").replace('"""', '\\"""')
    return f'''// {NOTICE}
package leasehold.internal;

/** The constants that all clients share. */
public final class Constants {{
    public static final int MAX_RESULT_BYTES = {values["max_result_bytes"]};
    public static final String REDIS_FENCE_SCRIPT = """
{textwrap.indent(script, " " * 12)}            """;

    private Constants() {{
    }}
}}
'''
