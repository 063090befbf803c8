// The panel at the top of a job's page. The gateway decides the job's health and whether a retry
// can work, and the panel only displays that.

import { actionButton } from "./actions.js";
import { Problem } from "./ask.js";
import { badge, make, time, visible } from "./draw.js";
import { failureReason, outcome, pauseText, stateOf } from "./jobs.js";

/**
 * @typedef {object} Report
 * @property {string} key
 * @property {Record<string, any> | null} job
 * @property {string | null} schedule
 * @property {boolean} can_retry
 * @property {string | null} retry_obstacle
 */

/** @type {Record<string, string>} */
const SEVERITIES = {
  failed: "danger", overdue: "warning", too_long: "warning", retrying: "warning", paused: "note",
  fine: "fine",
};

/**
 * The job's state for the page's title.
 * @param {Record<string, any>} job
 */
export const jobTitle = (job) =>
  (job.health === "fine" && job.state === "succeeded" ? "job, last run succeeded" : `job, ${stateOf(job)}`);

/** @param {Report} report */
function schedule({ job, schedule: text }) {
  if (text !== null) return make("code", {}, visible(text));
  return job.is_periodic ? "unknown" : `once per version (last version: ${visible(job.period)})`;
}

/** @param {Record<string, any>} job */
function lastRun(job) {
  if (job.state === "missed") return "never";
  return [time(job.started_unix_ms), ` on ${visible(job.owner)}: ${outcome(job)}`, failureReason(job)];
}

/** @param {Record<string, any>} job */
function nextRun({ due_unix_ms: due, overdue_unix_ms: overdue, health, pause }) {
  if (due === undefined) return pause ? "after the job is resumed" : "not scheduled";
  const isLate = health === "overdue";
  return [
    isLate ? "was due on " : "due on ", time(due),
    overdue !== undefined && [isLate ? ", overdue since " : ", overdue after ", time(overdue)],
  ].flat();
}

/**
 * Who broke the last run's hold and why, if anyone did.
 * @param {Record<string, any>} job
 * @param {{ holds?: Record<string, any>[] } | undefined} history
 */
function broken(job, history) {
  // Some stores do not show a holder's fencing token.
  const isOfRun = ({ fence, ended_unix_ms: ended }) => (fence === null
    ? job.state === "died" && ended >= job.started_unix_ms
    : fence === job.fence);
  const hold = history?.holds?.findLast((it) => it.state === "broken" && isOfRun(it));
  return hold !== undefined && [
    `by ${visible(hold.broken_by ?? "an operator")} on `, time(hold.ended_unix_ms),
    hold.reason !== null && `: ${visible(hold.reason)}`,
  ];
}

/**
 * @param {Report | Problem | null} report
 * @param {{ holds?: Record<string, any>[] } | undefined} history
 * @param {boolean} canRun `false` if a freeze or a quarantine blocks the job, whatever its health
 */
export function jobPanel(report, history, canRun) {
  if (report instanceof Problem) {
    return make("p", { class: "verdict unknown", "data-key": "job-error" },
      `The job's state is unknown: ${report.message}`);
  }
  if (!report?.job) return null;
  const { key, job, can_retry: canRetry, retry_obstacle: obstacle } = report;
  const severity = job.health === "fine" && !canRun ? "note" : SEVERITIES[job.health] ?? "unknown";
  const hasFailed = ["failed", "died", "interrupted"].includes(job.state);
  const run = { fence: job.fence, owner: job.owner, started: job.started_unix_ms };
  const facts = Object.entries({
    Paused: job.pause !== undefined && pauseText(job.pause),
    Broken: broken(job, history),
    Schedule: schedule(report),
    "Last run": lastRun(job),
    "Next run": nextRun(job),
    Retry: hasFailed && !canRetry && `The job ${visible(obstacle)}.`,
  });
  return make("section", { "data-key": "job", "aria-label": "Job" },
    make("div", { class: `verdict ${severity} panel` },
      make("div", {}, badge(stateOf(job)), visible(job.health_reason)),
      canRetry && actionButton("retry", key, run),
      job.pause !== undefined && actionButton("resume", key, job.pause)),
    make("dl", {}, facts.filter(([, value]) => value !== false)
      .flatMap(([name, value]) => [make("dt", {}, name), make("dd", {}, value)])));
}
