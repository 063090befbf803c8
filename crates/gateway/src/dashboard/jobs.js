// The jobs page, and a job's run history.

import { actionText } from "./actions.js";
import { ask } from "./ask.js";
import { addressWith, choice, searchField } from "./controls.js";
import {
  PAGE, badge, count, keyLink, make, outdated, pages, shape, skipped, table, time, timeText, took,
  visible,
} from "./draw.js";

/**
 * @typedef {object} Run
 * @property {string} state
 * @property {string} period
 * @property {boolean} is_periodic
 * @property {string} owner
 * @property {number} started_unix_ms
 * @property {number | null} duration_ms
 * @property {number | null} code
 * @property {number} [signal]
 * @property {string} [failure_reason]
 * @property {number} tries
 * @property {number} missed
 * @property {boolean} [missed_is_exact]
 */

// The number of runs in the bar chart, and the size of its bars.
const RUNS = 20;
const STEP = 9;
const HIGH = 22;

// Symbols under the bars, so that the chart does not rely on colour.
const MARKS = {
  failed: "M0 0l6 6m0-6l-6 6", died: "M0 0l6 6m0-6l-6 6", interrupted: "M0 3h6",
  missed: "M0 0h6v6h-6z", running: "M1 0l4 3l-4 3",
};

/**
 * How a run ended, as the rest of a sentence.
 * @param {{ state: string, code: number | null, signal?: number }} run
 */
export function outcome({ state, code, signal }) {
  if (signal) return `was killed by signal ${signal}`;
  if (state === "died") return "crashed or lost its lock";
  if (state === "running") return "is running";
  if (state === "interrupted") {
    return code ? `could not start (exit code ${code})` : "was interrupted";
  }
  return code === null || code === 0 ? state : `${state} with exit code ${code}`;
}

/**
 * Why a run failed, unless its exit code or signal already says so.
 * @param {{ code: number | null, signal?: number, failure_reason?: string }} run
 */
export function failureReason({ code, signal, failure_reason: reason }) {
  const isKnown = [undefined, `exit code ${code}`, `killed by signal ${signal}`].includes(reason);
  return !isKnown && make("span", { class: "note reason" }, visible(reason));
}

/** @param {Run} run */
const periods = (run) =>
  (run.missed_is_exact === false ? "at least " : "") + count(run.missed, "period", "periods");

/** @param {Run} run */
function says(run) {
  const when = timeText(run.started_unix_ms);
  if (run.state === "missed") return `${when}: ${periods(run)} missed`;
  const length = run.duration_ms === null ? "" : `, ${took(run.duration_ms)}`;
  return `${when}: ${outcome(run)}${length}, on ${visible(run.owner)}`;
}

/**
 * A bar chart of recent run durations, with the newest on the right.
 * @param {Run[]} all
 */
export function strip(all) {
  const runs = all.slice(-RUNS);
  const longest = Math.max(1, ...runs.map((run) => run.duration_ms ?? 0));
  const columns = runs.map((run, index) => {
    const x = index * STEP + 1;
    const height = run.duration_ms === null ? HIGH : Math.max(4, run.duration_ms / longest * HIGH);
    return shape("g", { class: run.state, role: "img", "aria-label": says(run) },
      shape("title", {}, says(run)),
      shape("rect", { x, y: 1 + HIGH - height, width: STEP - 3, height, rx: 1 }),
      run.state in MARKS
        && shape("path", { d: MARKS[run.state], transform: `translate(${x} ${HIGH + 5})` }));
  });
  const [width, height] = [runs.length * STEP, HIGH + 13];
  const size = { width, height, viewBox: `0 0 ${width} ${height}` };
  const about = { role: "group", "aria-label": "Past runs" };
  return shape("svg", { class: "runs", ...size, ...about }, columns);
}

/**
 * A table of a job's runs, newest first.
 * @param {Run[]} runs
 */
export function runTable(runs) {
  const rows = runs.map((run) => ({
    key: `${run.started_unix_ms} ${run.state} ${run.tries}`,
    cells: [
      [
        badge(run.state), run.code !== null && run.code !== 0 && `exit code ${run.code}`,
        run.missed > 1 && periods(run),
        run.tries > 1 && make("span", { class: "tag" }, `attempt ${run.tries}`),
        failureReason(run),
      ],
      time(run.started_unix_ms),
      run.duration_ms === null ? "" : took(run.duration_ms),
      visible(run.owner),
      run.is_periodic ? time(Number(run.period)) : visible(run.period),
    ],
  }));
  return table("Runs", ["Result", "Started", "#Duration", "Ran on", "Period"], rows.toReversed());
}

// The badge of a job whose health says more than the state of its last run.
const HEALTH = { overdue: "overdue", too_long: "too long", retrying: "retrying", paused: "paused" };
// How long the list shows a job's last operator action.
const RECENT_ACTION_MS = 30 * 86_400_000;

/** @param {{ by: string, reason: string, until_unix_ms: number | null }} pause */
export function pauseText({ by, reason, until_unix_ms: until }) {
  const end = until === null ? "" : ` until ${timeText(until)}`;
  return `by ${visible(by)}${end}: ${visible(reason)}`;
}

/** The cells for the last run. If there is none, the job's fields describe a late request. */
function lastRun(job) {
  const note = (...parts) => make("span", { class: "note" }, parts);
  if (job.state === "missed") {
    return [["never", note(`${visible(job.owner)} arrived too late for its period`)], ""];
  }
  return [
    [time(job.started_unix_ms), note(`on ${visible(job.owner)}`)],
    job.ended_unix_ms === null ? "" : took(job.ended_unix_ms - job.started_unix_ms),
  ];
}

/** The last operator action. A resume or unfreeze says less than the action that it ended. */
function lastAction({ actions = [] }) {
  const last = actions.findLast(({ kind }) => kind !== "resume" && kind !== "unfreeze");
  return last !== undefined
    && Date.now() - (last.until_unix_ms ?? last.at_unix_ms) < RECENT_ACTION_MS
    && make("span", { class: "note pause" }, actionText(last));
}

/**
 * A job's state in a word or two.
 * @param {{ health: string, state: string }} job
 */
export function stateOf({ health, state }) {
  if (health === "failed" && state !== "died") return "failed";
  // A job that has never run has nothing to retry.
  return health === "retrying" && state === "missed" ? "missed" : HEALTH[health] ?? state;
}

function cellsOf(job) {
  const exit = job.signal ? `signal ${job.signal}` : job.code && `exit code ${job.code}`;
  const failures = job.failures > 1 && `${job.failures} times`;
  const state = stateOf(job);
  const ran = job.state === "missed" ? "has never run" : `last run ${job.state}`;
  const last = state !== job.state && job.health !== "too_long" && ran;
  const detail = job.pause ? [pauseText(job.pause)] : [exit, failures, last];
  const version = !job.is_periodic
    && make("span", { class: "tag", title: visible(job.period) }, visible(job.period));
  return [
    [keyLink(job.key), version],
    [
      make("span", { title: visible(job.health_reason) }, badge(state)),
      make("span", { class: job.pause ? "note pause" : "note" }, detail.filter(Boolean).join(", ")),
      failureReason(job), !job.pause && lastAction(job),
    ],
    strip(job.runs),
    ...lastRun(job),
    job.due_unix_ms === undefined ? "" : time(job.due_unix_ms),
  ];
}

export const jobs = {
  every: 5_000,
  title: () => "Jobs",

  ask(_, query) {
    const [text, sort] = [query.get("search") ?? "", query.get("sort") ?? "health"];
    return ask(`v1/jobs?${new URLSearchParams({ text, sort, skip: skipped(query), most: PAGE })}`);
  },

  draw({ jobs, found, gaps, age_ms: age }, _, __, query, isScoped) {
    const rows = jobs.map((job) => ({ key: job.key, cells: cellsOf(job) }));
    const heads = ["Job", "State", "Past runs", "Last run", "#Duration", "Next run"];
    const [isByKey, isSearch] = [query.get("sort") === "key", Boolean(query.get("search"))];
    const none = () => {
      if (gaps.length > 0) return "Unknown: no jobs to show, but the list is incomplete.";
      if (isScoped) return "No matching jobs among the keys that this token can read.";
      if (isSearch || found > 0) return "No matching jobs.";
      const example = make("code", {}, "leasehold once report --every 1h -- ./report.sh");
      return ["This store has no jobs yet. Try ", example];
    };
    return [
      make("div", { class: "head" },
        make("h1", {}, "Jobs"),
        make("p", { class: "faint" }, count(found, "job", "jobs"), isSearch && " found"),
        make("div", { class: "tools" },
          choice("Failures first", !isByKey, { sort: !isByKey && "key" }),
          searchField(query, "Search jobs and hosts"))),
      outdated(age),
      gaps.length > 0 && make("div", { class: "verdict unknown", "data-key": "gaps" },
        "This list is incomplete.", make("ul", {}, gaps.map((gap) => make("li", {}, gap)))),
      rows.length > 0 ? table("Jobs", heads, rows) : make("p", { class: "empty" }, none()),
      pages(found, skipped(query), (skip) => addressWith({ skip })),
      rows.length > 0 && make("p", { class: "faint legend", "data-key": "legend" },
        "Taller bars are longer runs. × failed, □ missed, – interrupted, › running."),
    ];
  },
};
