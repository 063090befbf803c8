// The overview page: totals, and everything that needs attention, most severe first.

import { ask } from "./ask.js";
import { count, keyLink, make, outdated, span, table, time, visible } from "./draw.js";
import { failureReason, outcome, strip } from "./jobs.js";

/**
 * @typedef {{ kind: string, severity: string, key?: string, [detail: string]: any }} Concern
 * @typedef {Node | string | false} Part
 */

const owner = (party) => make("strong", {}, visible(party.owner) || "an unknown client");

/** The holders of a busy key, separated by commas. `show` formats one of them. */
const holders = ({ holders: first, more_holders: more }, show) => [
  ...first.flatMap((party) => [", ", show(party)]).slice(1),
  more > 0 && ` and ${more.toLocaleString("en")} more`,
];

/**
 * For each kind of concern: its label, the page that lists them all, and its description.
 * @type {Record<string, [string, string, (concern: Concern, elapsed: number) => Part[]]>}
 */
const KINDS = {
  store_away: ["Store down", "#/store", ({ error }) => [
    `The gateway cannot reach its store, so lock and job data may be out of date: ${error}.`,
  ]],
  deadlock: ["Deadlock", "#/locks?waiting=true", ({ deadlock: { links } }) => [
    ...links.flatMap(({ key, holder }, index) => [
      owner(holder), ` holds ${visible(key)} and is waiting for `,
      `${visible(links[(index + 1) % links.length].key)}. `,
    ]),
    "They are stuck until a waiter gives up or a hold is broken.",
  ]],
  late_renewal: ["Late renewal", "#/locks?sort=left", ({ holder }, elapsed) => [
    owner(holder), " has not renewed the hold. ",
    holder.left_ms > elapsed
      ? `It expires in ${span(holder.left_ms - elapsed)}.`
      : "It has expired, unless it was renewed since the last check.",
  ]],
  failed_job: ["Failed job", "#/jobs", ({ job }) => job.state === "missed" ? ["It has never run."] : [
    "The run started ", time(job.started_unix_ms), " on ", owner(job), ` ${outcome(job)}. `,
    job.state === "running" && "The job had failed before. ", ...lastSuccess(job),
    failureReason(job),
  ]],
  missed_job: ["Missed job", "#/jobs", ({ job }) => [
    "It was due on ", time(job.due_unix_ms), ", but did not run. ", ...lastSuccess(job),
  ]],
  long_job: ["Long run", "#/jobs", ({ job }) => [
    "The run on ", owner(job), " started ", time(job.started_unix_ms), ", and is taking too long.",
  ]],
  incomplete: ["Incomplete", "#/", () => [
    "The gateway could not check everything, so there may be more problems. See below.",
  ]],
  vacant_office: ["No leader", "#/elections", () => [
    "There is no leader. If the election is no longer needed, ", make("code", {}, "leasehold forget"),
    " removes it.",
  ]],
  long_wait: ["Long wait", "#/locks?sort=waiters", ({ line }) => [
    count(line.callers, "caller waiting", "callers waiting"),
    line.longest_wait_ms !== null && `, the longest for ${span(line.longest_wait_ms)}`, ". ",
    ...line.callers_by_owner.filter((each) => each.count > 1).flatMap((each) =>
      [`${each.count.toLocaleString("en")} are in `, owner(each), ". "]),
    ...line.holders.length === 0 ? [] : ["Held by ", ...holders(line, owner), "."],
  ]],
  finding: ["Store", "#/store", ({ finding }) => [finding.says]],
};

const lastSuccess = ({ last_success_unix_ms: last }) =>
  last === undefined ? ["No success on record."] : ["The last success was on ", time(last), "."];

/** @param {Concern} concern */
function subject({ key, deadlock, finding }) {
  if (deadlock) return deadlock.keys.flatMap((each) => [" ⇄ ", keyLink(each)]).slice(1);
  if (!finding) return key === null ? "The store" : keyLink(key);
  const where = finding.server === null ? "" : ` at ${finding.server}`;
  return make("a", { href: "#/store" }, finding.topic + where);
}

/**
 * @param {Concern} concern
 * @param {number} elapsed
 */
function item(concern, elapsed) {
  const { kind, severity, key, job, finding, more } = concern;
  const [label, page, says] = KINDS[kind];
  const name = `${kind} ${finding ? `${finding.topic} ${finding.server} ${finding.says}` : key}`;
  return make("li", { "data-key": name, "data-kind": kind, class: severity },
    make("span", { class: `badge ${severity}` }, finding ? `${label}: ${severity}` : label),
    make("div", {},
      make("p", { class: "subject" }, subject(concern)),
      make("p", {}, says(concern, elapsed)),
      more > 0 && make("p", {},
        make("a", { href: page }, `and ${more.toLocaleString("en")} more of this kind`))),
    job ? strip(job.runs) : null);
}

/**
 * A number, unless the gateway does not know it.
 * @param {number | null} number
 * @param {string} one
 * @param {string} many
 * @param {string} href
 */
const tile = (number, one, many, href) => number !== null && make("a", { href },
  make("strong", {}, number.toLocaleString("en")), " ", number === 1 ? one : many);

function frozenKeys({ freezes, more_freezes: more }, elapsed) {
  const rows = freezes.map(({ key, by, reason, left_ms: left }) => ({
    key,
    cells: [keyLink(key), visible(by), visible(reason), left === null ? "" : span(left - elapsed)],
  }));
  return rows.length > 0 && [
    make("h2", { "data-key": "freezes" }, "Frozen keys"),
    table("Frozen keys", ["Key", "Frozen by", "Reason", "#Ends in"], rows),
    more > 0 && make("p", { class: "faint" },
      make("a", { href: "#/locks?search=frozen%3A" }, `and ${more.toLocaleString("en")} more`)),
  ];
}

function pausedJobs({ paused_jobs: jobs, more_paused_jobs: more }) {
  const rows = jobs.map(({ key, pause: { by, reason, until_unix_ms: until } }) => ({
    key,
    cells: [keyLink(key), visible(by), visible(reason), until === null ? "when resumed" : time(until)],
  }));
  return rows.length > 0 && [
    make("h2", { "data-key": "paused" }, "Paused jobs"),
    table("Paused jobs", ["Job", "Paused by", "Reason", "Ends"], rows),
    more > 0 && make("p", { class: "faint" },
      make("a", { href: "#/jobs" }, `and ${more.toLocaleString("en")} more`)),
  ];
}

function verdict({ attention, counts, is_scoped: isScoped, age_ms: age }) {
  if (attention.length > 0) return make("h2", {}, "Needs attention");
  if (!counts.keys && !counts.jobs && !counts.offices) {
    return make("p", { class: "verdict unknown" }, isScoped
      ? "None of the keys that this token can read is in use."
      : "No keys in use, and no known elections.");
  }
  return make("p", { class: outdated(age) ? "verdict unknown" : "verdict fine" },
    isScoped ? "No problems with the keys that this token can read." : "No problems found.");
}

export const overview = {
  every: 2_000,
  title: () => "Overview",
  ask: () => ask("v1/overview"),

  draw(answer, elapsed) {
    const { counts, attention, busiest, unknown } = answer;
    // Each part then has the same reason.
    const isAway = attention.some(({ kind }) => kind === "store_away");
    const rows = busiest.map((line) => ({
      key: line.key,
      cells: [
        keyLink(line.key), holders(line, (party) => visible(party.owner) || "unknown"),
        line.longest_wait_ms === null ? "" : span(line.longest_wait_ms),
        make("strong", {}, line.callers.toLocaleString("en")),
      ],
    }));
    return [
      make("h1", { class: "unseen" }, "Overview"),
      // During an outage, the counts come from the gateway's cache.
      !isAway && make("nav", { class: "counts", "aria-label": "Counts" },
        tile(counts.keys, "key in use", "keys in use", "#/locks"),
        tile(counts.callers, "caller waiting", "callers waiting", "#/locks?sort=waiters&waiting=true"),
        tile(counts.jobs, "job", "jobs", "#/jobs"),
        tile(counts.offices, "election", "elections", "#/elections")),
      outdated(answer.age_ms),
      verdict(answer),
      counts.jobs === 0 && unknown.length === 0 && !isAway && make("p", { class: "faint", "data-key": "no-jobs" },
        "No jobs were found. If you expect jobs, check the store and the token."),
      attention.length > 0 && make("ol", { class: "concerns", "data-key": "concerns" },
        attention.map((concern) => item(concern, elapsed))),
      unknown.length > 0 && !isAway && make("ul", { class: "unknown-parts", "data-key": "unknown" },
        unknown.map((says) => make("li", {}, `Could not check ${says}.`))),
      frozenKeys(answer, elapsed),
      pausedJobs(answer),
      rows.length > 0 && [
        make("h2", { "data-key": "busiest" }, "Most contended"),
        table("Most contended", ["Key", "Held by", "#Longest wait", "#Waiting"], rows),
      ],
    ];
  },
};
