// The pages with the elections, the rates, and the findings about the store.

import { ask } from "./ask.js";
import {
  PAGE, badge, count, keyLink, make, pages, quarantine, skipped, span, table, visible,
} from "./draw.js";

export const elections = {
  // The gateway reads the records of all keys for this.
  every: 10_000,
  title: () => "Elections",
  ask: (_, query) => ask(`v1/elections?skip=${skipped(query)}&most=${PAGE}`),

  draw({ found, offices, vacant, is_complete: isComplete }, _, __, query, isScoped) {
    const first = skipped(query) > 0 ? [] : vacant.map((key) => ({ key, leader: null }));
    const rows = [...first, ...offices].map(({ key, leader }) => ({
      key,
      cells: leader === null
        ? [keyLink(key), badge("vacant"), "", ""]
        : [
          keyLink(key), visible(leader.note), visible(leader.owner),
          make("span", { class: "fence" }, String(leader.fence ?? "")),
        ],
    }));
    return [
      make("div", { class: "head" },
        make("h1", {}, "Elections"),
        make("p", { class: "faint" }, count(found + vacant.length, "election", "elections"))),
      !isComplete && make("p", { class: "verdict unknown", "data-key": "gaps" },
        "This list is incomplete. See the overview for the reason."),
      rows.length > 0
        ? table("Elections", ["Election", "Address", "Leader", "#Term"], rows)
        : make("p", { class: "empty" }, isComplete && !isScoped && found === 0
          ? ["No election has a leader. Try ",
            make("code", {}, "leasehold elect scheduler --as 10.0.0.7:8080 -- ./scheduler")]
          : "No elections to show."),
      pages(found, skipped(query), (skip) => `#/elections?skip=${skip}`),
    ];
  },
};

export const rates = {
  every: 5_000,
  title: () => "Rate limits",
  ask: () => ask("v1/limits"),

  draw({ found, rates }, _, __, ___, isScoped) {
    const rows = rates.map(({ key, rate, limit, remaining, taken, refused }) => ({
      key: `${rate} ${limit} ${key}`,
      cells: [
        keyLink(key), rate, `${remaining.toLocaleString("en")} of ${limit.toLocaleString("en")}`,
        taken.toLocaleString("en"), refused.toLocaleString("en"),
      ],
    }));
    return [
      make("div", { class: "head" },
        make("h1", {}, "Rate limits"),
        make("p", { class: "faint" }, "recently used through this gateway",
          found > rates.length && `: ${rates.length} of ${found.toLocaleString("en")}`)),
      rows.length > 0
        ? table("Rate limits", ["Key", "Rate", "#Available", "#Taken here", "#Denied here"], rows)
        : make("p", { class: "empty" }, "No permits were taken through this gateway recently",
          isScoped && " on the keys that this token can read", "."),
    ];
  },
};

const VERDICTS = {
  danger: "Locks are unsafe here, or do not work.",
  warning: "Locks can be lost here in some situations.",
  unknown: "Some checks could not be completed, so locks may be at risk.",
  note: "This store provides its documented guarantees.",
  fine: "This store provides its documented guarantees.",
};

export const store = {
  // The gateway caches the findings, but checks each time that the store responds.
  every: 2_000,
  // A slow response usually means an outage, which is when this page must be up to date.
  longestPause: 2_000,
  title: () => "Store",
  ask: () => ask("v1/health"),

  draw({ store, worst, age_ms, findings, quarantine_ms: left }, elapsed) {
    const isFine = worst === "fine" || worst === "note";
    const fine = findings.filter((finding) => finding.severity === "fine");
    const others = findings.filter((finding) => finding.severity !== "fine");
    return [
      make("div", { class: "head" },
        make("h1", {}, "Store"),
        make("p", { class: "faint" }, make("code", {}, store),
          `, checked ${span(age_ms + elapsed)} ago`)),
      quarantine(left),
      (left === null || !isFine)
        && make("p", { class: `verdict ${isFine ? "fine" : worst}` }, VERDICTS[worst]),
      make("ul", { class: "findings" }, others.map(finding)),
      fine.length > 0 && make("details", {},
        make("summary", {}, `${count(fine.length, "check passed", "checks passed")}`),
        make("ul", { class: "findings" }, fine.map(finding))),
    ];
  },
};

function finding({ severity, topic, server, says, change }) {
  return make("li", {},
    make("p", {}, badge(severity), make("strong", {}, topic), server !== null && ` at ${server}`),
    make("p", {}, says),
    change !== null && make("pre", {}, change));
}
