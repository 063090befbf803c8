// The table of locks.

import { ask } from "./ask.js";
import { addressWith, choice, searchField, sortable } from "./controls.js";
import {
  PAGE, badge, count, keyLink, make, pages, quarantine, skipped, span, table, visible,
} from "./draw.js";

export function timeLeft({ left_ms: then, lease_ms: lease, is_late: isLate = false }, elapsed) {
  if (then === null) return make("span", { class: "faint" }, "unknown");
  const left = Math.max(0, then - elapsed);
  const most = Math.max(lease ?? then, 1);
  const bar = { max: most, value: left, "aria-hidden": "true", class: isLate && "low" };
  return make("span", { class: "left" }, make("progress", bar), make("span", {}, span(left)),
    isLate && badge("late"));
}

export const whose = (party, more = null) => [
  make("span", { class: "owner" }, visible(party.owner) || "unknown"),
  more,
  party.foreign && make("span", { class: "tag" }, "not leasehold"),
  party.note !== "" && make("span", { class: "note" }, visible(party.note)),
];

export const fence = (party) =>
  party.fence === null ? "" : make("span", { class: "fence" }, String(party.fence));

function row({ key, record, holders, callers, holder, is_frozen: isFrozen }, elapsed) {
  const kind = record !== null && make("span", { class: "tag" }, record);
  const more = holders > 1 && make("span", { class: "tag" }, `+ ${holders - 1} more`);
  const held = holder === null
    ? ["", "", "", ""]
    : [
      whose(holder, more),
      holder.age_ms === null ? "" : span(holder.age_ms + elapsed),
      timeLeft(holder, elapsed),
      fence(holder),
    ];
  const line = callers > 0 && make("strong", {}, callers.toLocaleString("en"));
  return { key, cells: [[keyLink(key), kind, isFrozen && [" ", badge("frozen")]].flat(), ...held, line] };
}

export const locks = {
  every: 2_000,
  title: () => "Locks",

  ask(_, query) {
    const wanted = { text: query.get("search") ?? "", skip: skipped(query), most: PAGE };
    for (const name of ["prefix", "sort", "reverse", "waiting"]) {
      if (query.get(name)) wanted[name] = query.get(name);
    }
    return ask(`v1/lines?${new URLSearchParams(wanted)}`);
  },

  draw(page, elapsed, _, query, isScoped) {
    const [prefix, search] = ["prefix", "search"].map((name) => query.get(name) ?? "");
    const text = search.trim();
    const isWaiting = query.get("waiting") === "true";
    const isAll = prefix === "" && text === "" && !isWaiting;
    const found = isAll ? "" : `, ${page.found.toLocaleString("en")} found`;
    const heads = [
      sortable("Key", query, "", false), "Held by", sortable("#Held for", query, "age", true),
      sortable("Time left", query, "left", false), "#Fencing token",
      sortable("#Waiting", query, "waiters", true),
    ];
    const rows = page.lines.map((line) => row(line, elapsed));
    return [
      prefix !== "" && make("p", { class: "path", "data-key": "path" },
        make("a", { href: addressWith({ prefix: "" }) }, "Locks"), ` / ${visible(prefix)}`),
      make("div", { class: "head" },
        make("h1", {}, "Locks"),
        make("p", { class: "faint" }, count(page.keys, "key", "keys") + found),
        make("div", { class: "tools" },
          choice("Has waiters", isWaiting, { waiting: !isWaiting && "true" }),
          searchField(query, "Search keys, owners and notes"))),
      page.groups.length > 0 && make("nav", {
        class: "groups", "aria-label": "Key prefixes", "data-key": "groups",
      }, page.groups.map(groupLink)),
      quarantine(page.quarantine_ms),
      doubt(page, elapsed),
      rows.length > 0 ? table("Locks", heads, rows) : nothing(page, prefix, text, isWaiting, isScoped),
      pages(page.found, skipped(query), (skip) => addressWith({ skip })),
    ];
  },
};

const groupLink = ({ prefix, keys }) =>
  make("a", { href: addressWith({ prefix }), class: "button" },
    make("span", { class: "key" }, visible(prefix)), ` ${keys.toLocaleString("en")}`);

/** Says so if the search and the order go by lines that are missing or old. */
function doubt({ is_complete: isComplete, age_ms: age }, elapsed) {
  if (isComplete && age < 10_000) return null;
  return make("p", { class: "verdict unknown", "data-key": "doubt" }, isComplete
    ? `Search and sorting use data that is up to ${span(age + elapsed)} old.`
    : "The gateway could not read all keys, so some may be missing or sorted last.");
}

/** Explains an empty table. Only a complete, unfiltered list shows that nothing is held. */
function nothing(page, prefix, text, isWaiting, isScoped) {
  const empty = (...parts) => make("p", { class: "empty" }, parts);
  const exact = text === "" ? [] : [" See the page of this exact key: ", keyLink(text)];
  if (!page.is_complete || page.quarantine_ms !== null) {
    return empty("Unknown: no keys to show, but the list may be incomplete.", ...exact);
  }
  if (page.found > 0) return empty("This page is past the end of the list.");
  const key = `key${prefix === "" ? "" : ` under ${visible(prefix)}`}`
    + (isScoped ? " that this token can read" : "");
  if (isWaiting) return empty(`No matching ${key} has waiters.`);
  if (text !== "") return empty(`No active ${key} matches, by name, owner or note.`, ...exact);
  if (isScoped || prefix !== "") return empty(`No ${key} has holders or waiters.`);
  return empty("The store has no holders or waiters. Try ",
    make("code", {}, "leasehold run demo -- sleep 60"), " against the same store.");
}
