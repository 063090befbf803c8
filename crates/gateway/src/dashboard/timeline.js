// A key's stored history, shown as a timeline and a table of its holds.

import { choice } from "./controls.js";
import {
  badge, count, make, shape, shorten, table, time, timeText, took, visible,
} from "./draw.js";
import { runTable, strip } from "./jobs.js";

/**
 * @typedef {object} Hold
 * @property {string} owner
 * @property {string} note
 * @property {number | null} fence
 * @property {string} state
 * @property {number} began_unix_ms
 * @property {number} seen_unix_ms the hold lasted at least until this time
 * @property {number | null} ended_unix_ms
 * @property {number | null} waited_ms
 * @property {string | null} broken_by
 * @property {string | null} reason
 */

const LANES = 6;
const LANE = 26;
// The space above the lanes, for markers of abnormal endings.
const TOP = 4;
const AXIS = 24;
const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const RANGES = { "10min": 10 * MINUTE, "1h": HOUR, "24h": DAY };
const STEPS = [1_000, 5_000, 15_000, MINUTE, 5 * MINUTE, 15 * MINUTE, HOUR, 6 * HOUR, DAY];

const ENDS = {
  released: "it was released", lost: "its lease expired", broken: "it was broken",
  died: "its holder died", ended: "it ended",
};

/** @param {Hold} hold */
const isBad = ({ state }) => ["lost", "broken", "died"].includes(state);

/** @param {Hold} hold */
function length({ began_unix_ms: began, seen_unix_ms: seen, ended_unix_ms: ended }) {
  return `${(ended ?? seen) - seen > 1_000 ? "at least " : ""}${took(seen - began)}`;
}

/**
 * Assigns each hold a lane. An exclusive hold gets the first lane, even if it overlaps the
 * uncertain end of the previous hold.
 * @param {Hold[]} holds the oldest first
 * @returns {number[]}
 */
function lanesOf(holds) {
  const ends = [];
  return holds.map(({ began_unix_ms: began, seen_unix_ms: seen, units, limit }) => {
    const free = units === limit ? 0 : ends.findIndex((end) => end <= began);
    const lane = free < 0 ? ends.length : free;
    ends[lane] = seen;
    return lane;
  });
}

/**
 * @param {Hold} hold
 * @param {number} lane
 * @param {(moment: number) => number} xOf
 */
function bar(hold, lane, xOf) {
  const { owner, fence, state, began_unix_ms: began, seen_unix_ms: seen } = hold;
  const [x, y, height] = [xOf(began), TOP + lane * LANE, LANE - 4];
  const width = Math.max(2, xOf(seen) - x);
  const doubt = xOf(hold.ended_unix_ms ?? seen) - x - width;
  const says = `${visible(owner)} held for ${length(hold)} from ${timeText(began)}, `
    + `fencing token ${fence ?? "unknown"}${state in ENDS ? `, then ${ENDS[state]}` : ""}`;
  return shape("g", { class: isBad(hold) && "lost", role: "img", "aria-label": says },
    shape("title", {}, says),
    doubt > 0 && shape("rect", { class: "doubt", x: x + width, y, width: doubt, height }),
    // The nested SVG clips a name that is wider than estimated.
    shape("svg", { x, y, width, height },
      shape("rect", { class: "hold", width: "100%", height: "100%", rx: 3 }),
      width > 48 && shape("text", { x: 6, y: 15 }, shorten(owner, Math.floor((width - 10) / 7)))),
    isBad(hold) && shape("path", { class: "end", d: `M${x + width - 4} ${y - 3}l8 8m0-8l-8 8` }));
}

/**
 * Axis ticks at round times in the browser's time zone.
 * @param {number} begin
 * @param {number} end
 * @param {(moment: number) => number} xOf
 * @param {number} y
 */
function axis(begin, end, xOf, y) {
  const least = (end - begin) / (xOf(end) / 80);
  const step = STEPS.find((each) => each >= least) ?? Math.ceil(least / DAY) * DAY;
  const offset = new Date(end).getTimezoneOffset() * MINUTE;
  const marks = [];
  for (let at = Math.ceil((begin - offset) / step) * step + offset; at < end; at += step) {
    const format = step >= DAY || (at - offset) % DAY === 0
      ? { day: "numeric", month: "short" }
      : { timeStyle: step < MINUTE ? "medium" : "short" };
    const x = xOf(at);
    marks.push(shape("path", { class: "tick", d: `M${x} 0V${y + 5}` }));
    if (x < 28 || x > xOf(end) - 28) continue;
    marks.push(shape("text", { class: "when", x, y: y + 19, "text-anchor": "middle" },
      new Date(at).toLocaleString("en-GB", format)));
  }
  return shape("g", { "aria-hidden": "true" }, marks);
}

/**
 * @param {Hold[]} holds
 * @param {number} begin
 * @param {number} end
 * @param {number} room
 */
function drawing(holds, begin, end, room) {
  const xOf = (moment) => Math.max(0, Math.min(1, (moment - begin) / (end - begin))) * (room - 6);
  const lanes = lanesOf(holds);
  const bottom = TOP + Math.min(LANES, Math.max(0, ...lanes) + 1) * LANE;
  const about = { role: "group", "aria-label": "Who held the key" };
  return shape("svg", { class: "timeline", width: room, height: bottom + AXIS, ...about },
    axis(begin, end, xOf, bottom),
    holds.map((hold, index) => bar(hold, Math.min(lanes[index], LANES - 1), xOf)));
}

/**
 * @param {Hold[]} holds
 * @param {boolean} isOffice
 */
function holdTable(holds, isOffice) {
  const rows = holds.map((hold) => ({
    key: `${hold.fence ?? hold.began_unix_ms} ${hold.owner}`,
    cells: [
      [
        make("span", { class: "owner" }, visible(hold.owner) || "unknown"),
        hold.note !== "" && make("span", { class: "note" }, visible(hold.note)),
      ],
      time(hold.began_unix_ms), length(hold),
      hold.waited_ms === null ? "" : took(hold.waited_ms),
      [
        badge(hold.state), hold.ended_unix_ms === hold.seen_unix_ms && time(hold.ended_unix_ms),
        hold.broken_by !== null && make("span", { class: "note" },
          `by ${visible(hold.broken_by)}`, hold.reason ? `: ${visible(hold.reason)}` : ""),
      ],
      make("span", { class: "fence" }, String(hold.fence ?? "")),
    ],
  }));
  const [label, who, fence] = isOffice
    ? ["Leader changes", "Leader", "#Term"]
    : ["Holds", "Held by", "#Fencing token"];
  return table(label, [who, "Started", "#Duration", "#Waited", "Outcome", fence], rows.toReversed());
}

/**
 * Renders a key's history. `room` is the available width.
 * @param {{ kind: string, holds: Hold[], runs: object[], [field: string]: any }} history
 * @param {URLSearchParams} query
 * @param {number} room
 */
export function past(history, query, room) {
  const { kind, runs, now_unix_ms: now, left_out: leftOut } = history;
  const complete = history.complete_since_unix_ms;
  const ofRuns = [strip(runs), runTable(runs)];
  if (history.holds.length === 0) {
    return runs.length > 0 ? ofRuns : make("p", { class: "faint" }, "No recorded holds.");
  }
  const range = Object.keys(RANGES).find((name) => name === query.get("last"));
  const first = Math.min(now - 1_000, ...history.holds.map((hold) => hold.began_unix_ms));
  const begin = range === undefined ? first : now - RANGES[range];
  const holds = history.holds.filter((hold) => (hold.ended_unix_ms ?? now) >= begin);
  const least = history.left_out_is_exact ? "" : "At least ";
  return [
    make("nav", { class: "groups", "aria-label": "Time range" },
      choice("All", range === undefined, { last: false }),
      Object.keys(RANGES).map((last) =>
        choice(last.replace(/\d+/, "$& "), last === range, { last }))),
    drawing(holds, begin, now, room),
    make("p", { class: "faint legend" },
      holds.some(isBad) && "× marks a hold that was lost or broken, or whose holder died. ",
      holds.some((hold) => hold.ended_unix_ms > hold.seen_unix_ms)
        && "A dashed section means that the hold ended at some point within it. ",
      leftOut > 0 && `${least}${count(leftOut, "hold is", "holds are")} omitted, `
        + "so the key may have been held during a gap. ",
      (range === undefined ? !history.is_complete : begin < complete)
        && `The history is only complete since ${timeText(complete)}.`),
    runs.length > 0 && make("h2", {}, "Runs"),
    runs.length > 0 ? ofRuns : holds.length > 0 && holdTable(holds, kind === "office"),
  ].flat();
}
