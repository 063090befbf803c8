// The incidents page: holds and runs that ended abnormally, across all keys.

import { actionLog } from "./actions.js";
import { ask } from "./ask.js";
import { choice } from "./controls.js";
import { badge, count, keyLink, make, table, time, timeText, visible } from "./draw.js";
import { failureReason } from "./jobs.js";

/**
 * @typedef {object} Incident
 * @property {string} kind
 * @property {string} key
 * @property {string} owner
 * @property {number} at_unix_ms
 * @property {number} after_unix_ms
 * @property {number | null} code
 * @property {number} [signal]
 * @property {string} [failure_reason]
 * @property {string | null} broken_by
 * @property {string | null} reason
 * @property {{ key: string, owner: string }[]} circle
 * @property {number} earlier
 * @property {number} first_unix_ms
 */

const HOUR = 3_600_000;
const RANGES = { "1h": HOUR, "24h": 24 * HOUR, "7d": 7 * 24 * HOUR, "28d": 28 * 24 * HOUR };
const USUAL = "24h";

/** @param {URLSearchParams} query */
const rangeOf = (query) => Object.keys(RANGES).find((name) => name === query.get("last")) ?? USUAL;

/** @param {Incident} incident */
function details({ kind, code, signal, broken_by: by, reason, circle }) {
  switch (kind) {
    case "died": return "The holder crashed, or could not reach the store";
    case "lost": return "The holder lost its lease";
    case "broken":
      return `By ${visible(by ?? "an operator")}${reason ? `: ${visible(reason)}` : ""}`;
    case "failed":
      if (signal) return `Killed by signal ${signal}`;
      return code === null ? "The run failed" : `Exit code ${code}`;
    case "interrupted":
      return code ? `The command could not start (exit code ${code})` : "The run was abandoned";
    default: return circle.flatMap(({ key, owner }, index) => [
      index > 0 && make("br", {}), `${visible(owner)} held `, keyLink(key), " while waiting",
    ]);
  }
}

/** @param {Incident} incident */
function row(incident) {
  const { kind, key, owner, at_unix_ms: at, after_unix_ms: after, earlier } = incident;
  const note = (text) => make("span", { class: "note" }, text);
  return {
    key: `${kind} ${after} ${owner} ${key}`,
    cells: [
      keyLink(key), badge(kind),
      after < at ? ["by ", time(at), note(`last seen ${timeText(after)}`)] : time(at),
      make("span", { class: "owner" }, visible(owner) || "unknown"),
      [
        details(incident), failureReason(incident),
        earlier > 0 && note(`and ${earlier} more since ${timeText(incident.first_unix_ms)}`),
      ].flat(),
    ],
  };
}

export const incidents = {
  // This makes the gateway read every watched key.
  every: 15_000,
  title: () => "Incidents",
  ask: (_, query) => ask(`v1/incidents?last_ms=${RANGES[rangeOf(query)]}`),

  draw(answer, _, __, query) {
    const { incidents, gaps, is_complete: isComplete, complete_since_unix_ms: complete } = answer;
    const total = incidents.reduce((sum, { earlier }) => sum + 1 + earlier, 0);
    const reach = complete < answer.now_unix_ms
      ? `Incident data is complete since ${timeText(complete)}`
      : "Incident data is incomplete for the whole period";
    const hasForgotten = answer.actions?.some(({ kind }) => kind === "forget") ?? false;
    const mib = (bytes) => `${Number((bytes / 2 ** 20).toFixed(1))} MiB`;
    return [
      make("div", { class: "head" },
        make("h1", {}, "Incidents"),
        make("p", { class: "faint" },
          `${count(total, "incident", "incidents")} since ${timeText(answer.since_unix_ms)}`)),
      make("nav", { class: "groups", "aria-label": "Time range" },
        Object.keys(RANGES).map((last) => choice(
          last.replace(/\d+/, "$& "), last === rangeOf(query), { last: last !== USUAL && last }))),
      !isComplete && make("p", { class: "verdict unknown" },
        `This list may be incomplete: ${gaps.join("; ")}. ${reach}.`),
      incidents.length > 0
        ? table("Incidents", ["Key", "Type", "When", "Who", "Details"], incidents.map(row).reverse())
        : make("p", { class: "empty" },
          isComplete && !hasForgotten ? "No incidents." : "No recorded incidents."),
      actionLog(answer.actions, true),
      make("p", { class: "faint legend" },
        isComplete && `${reach}${hasForgotten ? ", except for forgotten keys" : ""}. `,
        "Only clients that record history report incidents. Histories use about ",
        `${mib(answer.history_bytes)} of ${mib(answer.history_budget_bytes)}.`),
    ];
  },
};
