// The table of locks, the page of a key, and the end of a hold by force.

import { actionButton, actionLog } from "./actions.js";
import { advice } from "./advice.js";
import { Problem, ask } from "./ask.js";
import { addressWith, choice, searchField, sortable } from "./controls.js";
import {
  PAGE, badge, count, keyLink, make, pages, skipped, span, table, time, visible,
} from "./draw.js";
import { failureReason, outcome } from "./jobs.js";
import { past } from "./timeline.js";
import { deadlock, graph } from "./waits.js";

// How many holders and how many waiters the page of a key shows. A line may have thousands.
const MOST = 100;

// --- the table -----------------------------------------------------------------------------------

function timeLeft({ left_ms: then, lease_ms: lease, is_late: isLate = false }, elapsed) {
  if (then === null) return make("span", { class: "faint" }, "unknown");
  const left = Math.max(0, then - elapsed);
  const most = Math.max(lease ?? then, 1);
  const bar = { max: most, value: left, "aria-hidden": "true", class: isLate && "low" };
  return make("span", { class: "left" }, make("progress", bar), make("span", {}, span(left)),
    isLate && badge("late"));
}

const whose = (party, more = null) => [
  make("span", { class: "owner" }, visible(party.owner) || "unknown"),
  more,
  party.foreign && make("span", { class: "tag" }, "not leasehold"),
  party.note !== "" && make("span", { class: "note" }, visible(party.note)),
];

const fence = (party) =>
  party.fence === null ? "" : make("span", { class: "fence" }, String(party.fence));

function row({ key, record, holders, callers, holder }, elapsed) {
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
  return { key, cells: [[keyLink(key), kind], ...held, line] };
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

  draw(page, elapsed, _, query) {
    const [prefix, search] = ["prefix", "search"].map((name) => query.get(name) ?? "");
    const isWaiting = query.get("waiting") === "true";
    const isAll = prefix === "" && search === "" && !isWaiting;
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
      doubt(page, elapsed),
      rows.length > 0 ? table("Locks", heads, rows) : nothing(search, isWaiting, page.found),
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
  return make("p", { class: "faint legend", "data-key": "doubt" }, isComplete
    ? `Search and sorting use data that is up to ${span(age + elapsed)} old.`
    : "The gateway has not read all keys yet, so some are missing or sorted last.");
}

function nothing(search, isWaiting, found) {
  const empty = { class: "empty" };
  if (found > 0) return make("p", empty, "This page is past the end of the list.");
  if (isWaiting) return make("p", empty, "No matching key has waiters.");
  if (search !== "") {
    return make("p", empty, "No active key, owner or note matches. A free key may still ",
      "have a history: ", keyLink(search));
  }
  return make("p", empty, "The store has no holders or waiters. Try ",
    make("code", {}, "leasehold run demo -- sleep 60"), " against the same store.");
}

// --- the page of a key ---------------------------------------------------------------------------

function share({ units, limit }) {
  if (limit === 1) return "exclusive";
  if (limit === 4_294_967_295) {
    return units === limit ? "exclusive" : units === 1 ? "shared" : "partial";
  }
  return `${units} of ${limit}`;
}

// The answers that cost the store more than the line, and the time between two requests for each.
// They come later than the line.
const STUDIES = { history: 1_500, why: 10_000, advice: 10_000 };
let study = { key: null };

function learn(key, redraw) {
  if (study.key !== key) study = { key };
  // Another page may be opened before the answers come.
  const own = study;
  for (const [name, every] of Object.entries(STUDIES)) {
    const began = performance.now();
    if (began < own[name]?.next) continue;
    own[name] = { ...own[name], next: Infinity };
    const asking = ask(`v1/locks/${encodeURIComponent(key)}/${name}`);
    asking.catch((problem) => problem).then((answer) => {
      const next = began + Math.max(every, 10 * (performance.now() - began));
      own[name] = { answer, answered: began, next };
      redraw();
    });
  }
}

const answerTo = (key, name) => (study.key === key ? study[name]?.answer : undefined);

/** A part of the page that is there as soon as its answer is. */
function studied(key, title, name, draw) {
  const answer = answerTo(key, name);
  if (answer === undefined) return null;
  const told = answer instanceof Problem
    ? make("p", { class: answer.status === 501 ? "faint" : "trouble" }, answer.message)
    : draw(answer, performance.now() - study[name].answered);
  return make("section", { "data-key": name }, make("h2", {}, title), told);
}

const isFreeze = ({ owner, note }) => owner.startsWith("a freeze by ") && note.startsWith("frozen: ");

/** The state of a job for the page's title, and a notice if its last run failed. */
function jobSummary(key, { runs = [], actions = [], now_unix_ms: now }) {
  const last = runs.findLast(({ state }) => state !== "missed");
  const isPaused = actions.some(({ kind, until_unix_ms: until }) =>
    kind === "pause" && (until ?? Infinity) > now);
  const result = last === undefined ? "no recorded runs" : `last run ${outcome(last)}`;
  const isRetried = actions.some(({ kind, version, at_unix_ms: at }) =>
    kind === "retry" && at > last?.started_unix_ms && [null, last.period].includes(version));
  const notice = ["failed", "died"].includes(last?.state)
    && make("div", { class: "verdict danger job", "data-key": "failure" },
      make("div", {}, `The ${result}.`, isRetried && " A retry has been allowed.", failureReason(last)),
      actionButton("retry", key, last.is_periodic ? null : last.period));
  return { title: `${isPaused ? "paused job" : "job"}, ${result}`, notice };
}

export const lock = {
  every: 2_000,
  title: (key) => visible(key),

  async ask(key, _, redraw) {
    const line = await ask(`v1/locks/${encodeURIComponent(key)}?most=${MOST}`);
    learn(key, redraw);
    return line;
  },

  draw(line, elapsed, key, query) {
    const isHeld = line.holders.length > 0;
    const known = line.done
      ? ["done", "The work for this idempotency key is done. Later callers will not repeat it."]
      : ["free", "This key is not held."];
    const [state, withoutHolder] = line.quarantine_ms === undefined
      ? known
      : ["unknown", "The store may have lost track of a holder, and will not grant locks for "
        + `${span(line.quarantine_ms)}.`];
    const room = document.getElementById("view").clientWidth - 40;
    const [why, history] = ["why", "history"].map((name) => answerTo(key, name));
    const job = history?.kind === "job" ? jobSummary(key, history) : null;
    const isFrozen = [...line.holders, ...line.waiters].some(isFreeze);
    // A job's lock is usually free, which says nothing about the job.
    const isIdleJob = line.record?.leasehold.startsWith("job/") && state === "free" && !isHeld;
    const title = isFrozen ? "frozen" : isHeld ? "held" : isIdleJob ? job?.title ?? "job" : state;
    const age = (party) => (party.age_ms === null ? "" : span(party.age_ms + elapsed));
    const id = (party, index) => party.fence ?? `${index} ${party.owner}`;
    const holders = line.holders.map((party, index) => ({
      key: id(party, index),
      cells: [
        whose(party), age(party), timeLeft(party, elapsed), share(party),
        fence(party), breakButton(key, party),
      ],
    }));
    const waiters = line.waiters.map((party, index) => ({
      key: id(party, index),
      cells: [whose(party), String(index + 1), age(party), share(party)],
    }));
    return [
      make("p", { class: "path" }, make("a", { href: "#/locks" }, "Locks"), " /"),
      make("div", { class: "head" },
        make("h1", { class: "key" }, visible(key)),
        make("p", { class: "faint" }, title)),
      job?.notice,
      isHeld && why?.links && deadlock(why),
      make("h2", {}, count(line.holders.length + line.more_holders, "holder", "holders")),
      isHeld
        ? table("Holders", ["Held by", "#Held for", "Time left", "Mode", "#Fencing token", ""], holders)
        : make("p", { class: "empty" }, withoutHolder),
      others(line.more_holders),
      !line.holders.every(isFreeze) && studied(key, "What the holder is waiting for", "why",
        (why, passed) => graph(why, passed, room)),
      isHeld && callersByOwner(why?.callers_by_owner ?? []),
      make("h2", {}, waiters.length > 0
        ? count(line.waiters.length + line.more_waiters, "waiter", "waiters")
        : "No waiters", " in the store"),
      waiters.length > 0 && table("Waiters", ["Who", "#Position", "#Waiting for", "Mode"], waiters),
      others(line.more_waiters),
      studied(key, "History", "history", (answer) => past(answer, query, room)),
      actionLog(history?.actions, false),
      studied(key, "TTL", "advice", advice),
      history !== undefined && record(line.record, history),
    ];
  },
};

/**
 * The callers of each process. The store shows only one of them.
 * @param {{ owner: string, count: number, longest_wait_ms: number | null }[]} all
 */
function callersByOwner(all) {
  const total = all.reduce((sum, each) => sum + each.count, 0);
  const rows = all.slice(0, MOST).map(({ owner, count: number, longest_wait_ms: wait }) => ({
    key: owner,
    cells: [
      make("span", { class: "owner" }, visible(owner) || "unknown"),
      wait === null ? "" : span(wait), number.toLocaleString("en"),
    ],
  }));
  return total > all.length && make("section", { "data-key": "callers" },
    make("h2", {}, count(total, "caller waiting", "callers waiting")),
    table("Callers", ["Process", "#Longest wait", "#Callers"], rows));
}

const others = (number) =>
  number > 0 && make("p", { class: "faint" }, `and ${count(number, "other", "others")}`);

function breakButton(key, party) {
  if (party.foreign) return "";
  if (isFreeze(party)) return actionButton("unfreeze", key);
  const what = { owner: party.owner, fence: party.fence };
  const label = `Break the hold of ${visible(party.owner)}`;
  return make("button", {
    class: "danger", "data-break": key, "data-hold": JSON.stringify(what), "aria-label": label,
  }, "Break…");
}

// The fields of the record of a job that are moments.
const MOMENTS = ["period_begins", "started", "ended", "next"];

/** The record of a key, unless its history says the same. */
function record(fields, { runs = [], holds = [] }) {
  if (fields === null) return null;
  const { leasehold: format, ...rest } = fields;
  const kind = format.split("/")[0];
  if (kind === "job" && runs.length > 0) return null;
  if (format === "election/1") {
    if (holds.some((hold) => hold.state !== "held")) return null;
    const heads = ["#Term", "Address", "Leader"];
    const rows = fields.changes.toReversed().map(({ term, note, owner, resigned }, index) => ({
      key: `${fields.last - index}`,
      cells: [String(term), resigned ? "resigned" : visible(note), visible(owner)],
    }));
    return [make("h2", {}, "Leader changes"), table("Leader changes", heads, rows)].flat();
  }
  if (["limiter/1", "limiter/2"].includes(format) && "at_us" in fields) {
    const { permits, period_ns: period, burst = permits, at_us: at, owed_us: owed, counters } = fields;
    // In a sliding window, every second number is a count of permits.
    const used = counters?.reduce((sum, number, index) => sum + number * (index % 2), 0) ??
      owed * 1_000 * permits / period;
    const left = Math.max(0, Math.floor(burst - used));
    return [make("h2", {}, "Rate limit"), make("p", {}, `${permits} per ${period / 1e9} s. `,
      `At the last request, ${left} of ${burst} permits were left: `, time(at / 1_000))];
  }
  const shown = (name, value) => {
    if (kind === "job" && MOMENTS.includes(name)) return time(value);
    if (name === "period" && "period_begins" in rest) return time(rest.period_begins);
    return visible(typeof value === "string" ? value : JSON.stringify(value));
  };
  // A job also lists its earlier periods, for programs.
  const plain = Object.entries(rest).filter(([, value]) => kind !== "job" || !Array.isArray(value));
  const rows = plain.map(([name, value]) =>
    [make("dt", {}, name), make("dd", {}, shown(name, value))]);
  return [make("h2", {}, `Record: ${kind}`), make("dl", {}, rows.flat())];
}

// --- the end of a hold ---------------------------------------------------------------------------

/** Asks for a reason and breaks the hold. `told` gets the outcome. */
export function askToBreak(key, hold, told) {
  const dialog = document.getElementById("break");
  const form = dialog.querySelector("form");
  const trouble = form.querySelector(".trouble");
  const owner = visible(hold.owner) || "an unknown client";
  document.getElementById("break-title").textContent = `Break the hold on ${visible(key)}?`;
  document.getElementById("break-what").textContent = hold.fence === null
    ? `${owner} holds it. This store shows no fencing tokens, so this breaks every hold on the key.`
    : `${owner} holds it with fencing token ${hold.fence}. Other holds are not affected.`;
  trouble.textContent = "";
  form.reset();
  form.elements.cancel.onclick = () => dialog.close();
  form.onsubmit = async (event) => {
    event.preventDefault();
    const body = { reason: form.elements.reason.value };
    if (hold.fence !== null) body.fence = hold.fence;
    const button = form.querySelector(".danger");
    button.disabled = true;
    try {
      const { holders } = await ask(`v1/locks/${encodeURIComponent(key)}/break`, body);
      dialog.close();
      told(holders.length > 0 ? `The hold of ${owner} was broken.` : "The hold had already ended.");
    } catch (error) {
      trouble.textContent = error.message;
    } finally {
      button.disabled = false;
    }
  };
  dialog.showModal();
}
