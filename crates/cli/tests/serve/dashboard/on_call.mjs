// Browser scenarios in which the state changes or becomes unknown while an operator is looking at
// it. `on_call.rs` starts the gateway and names the scenario.

import assert from "node:assert/strict";
import fs from "node:fs";
import readline from "node:readline";

import { Browser } from "../browser.mjs";

const [scenario, address, profile, picture] = process.argv.slice(2);
const home = `http://${address}/`;
const browser = await Browser.open(profile);
const input = readline.createInterface({ input: process.stdin })[Symbol.asyncIterator]();

/** @param {string} selector */
const element = (selector) => `document.querySelector(${JSON.stringify(selector)})`;
/** @param {string} selector */
const text = (selector) => `(${element(selector)}?.innerText ?? "")`;
/** @param {string} selector */
const read = (selector) => browser.evaluate(text(selector));
/** @param {string} selector @param {string} words */
const shows = (selector, words) =>
  browser.until(`${text(selector)}.includes(${JSON.stringify(words)})`);
/** @param {string} key */
const openKey = (key) => browser.go(`${home}#/locks/${encodeURIComponent(key)}`);

/**
 * Sends a GET request, or a POST request if there is a body.
 * @param {string} path
 * @param {object} [body]
 */
async function api(path, body) {
  const headers = { "content-type": "application/json" };
  const post = body && { method: "POST", headers, body: JSON.stringify(body) };
  const response = await fetch(`${home}v1/${path}`, post);
  const answer = await response.json();
  assert.ok(response.ok, `${path}: ${JSON.stringify(answer)}`);
  return answer;
}

/** @param {string} key @param {string} reason */
const freeze = (key, reason) => api(`locks/${key}/freeze`, { reason, for_ms: 3_600_000 });

/**
 * Takes a key, or joins its queue and stays there.
 * @param {string} key
 * @param {string} owner
 */
async function claim(key, owner) {
  const request = (place) =>
    api(`locks/${key}/acquire`, { owner, ttl_ms: 600_000, wait_ms: 1, keep_place: true, place });
  const { place } = await request();
  if (place) setInterval(() => request(place).catch(console.error), 4000).unref();
}

/** @param {string} key @param {object} schedule @param {boolean} ok */
async function runJob(key, schedule, ok) {
  const { turn: { token, fence } } = await api(`jobs/${key}/begin`, schedule);
  await api(`jobs/${key}/end`, { token, fence, ok });
}

/** Has `on_call.rs` perform a step, and waits until it has. @param {string} step */
async function request(step) {
  console.log(step);
  await input.next();
}

/** Confirms the open dialog, and returns the result that the page reports. */
async function confirm() {
  await browser.evaluate(`${element("#news")}.textContent = ""`);
  await browser.click("dialog[open] footer :last-child");
  return browser.until(`${text("#news")} || ${text("dialog[open] .trouble")}`);
}

/** @param {string} token */
async function enterToken(token) {
  await browser.until(`${element("#token")}.open`);
  await browser.type(token);
  await browser.press("Enter");
}

async function makeDeadlock() {
  await claim("a", "web-1:1");
  await claim("b", "web-2:2");
  await claim("b", "web-1:3 in web-1:1");
  await claim("a", "web-2:4 in web-2:2");
  await openKey("a");
  await shows(".banner", "Deadlock");
}

/** Makes the page's requests for paths that end with `end` hang. @param {string} end */
const stall = (end) => browser.evaluate(`{
  const real = fetch;
  window.fetch = (path, ...rest) => path.endsWith("${end}") ? new Promise(() => {}) : real(path, ...rest);
}`);

/** Waits until the page has polled `path` so many more times. @param {string} path @param {number} count */
async function polls(path, count) {
  await browser.evaluate("performance.clearResourceTimings()");
  await browser.until(`performance.getEntriesByName("${home}${path}").length >= ${count}`);
}

/** @type {Record<string, () => Promise<void>>} */
const scenarios = {
  async "a replaced freeze stays"() {
    await freeze("deploy", "sale week");
    await openKey("deploy");
    await browser.click("main button", "Unfreeze");
    const question = await read("#action");
    await freeze("deploy", "data loss");
    const result = await confirm();
    const { holders } = await api("locks/deploy");
    assert.deepEqual(holders.map(({ note }) => note), ["frozen: data loss"]);
    assert.match(question, /127\.0\.0\.1.*sale week/);
    assert.match(result, /data loss.*nothing was lifted/);

    await browser.press("Escape");
    await shows("main .verdict", "data loss");
    await browser.click("main button", "Unfreeze");
    assert.equal(await confirm(), "The freeze was lifted.");
    await shows(".head", "free");
  },

  async "a replaced pause and a later failure stay"() {
    await runJob("sync", { version: "1" }, false);
    await api("jobs/sync/pause", { reason: "audit" });
    await openKey("sync");
    await browser.click("main button", "Resume");
    assert.match(await read("#action"), /127\.0\.0\.1.*audit/);
    await api("jobs/sync/pause", { reason: "data loss" });
    assert.match(await confirm(), /data loss.*not resumed/);
    await browser.press("Escape");
    await shows("main dl", "data loss");
    await browser.click("main button", "Resume");
    assert.equal(await confirm(), "The job was resumed.");

    await shows(".head", "job, failed");
    await browser.click("main button", "Retry");
    await api("jobs/sync/retry", {});
    await runJob("sync", { version: "1" }, false);
    assert.match(await confirm(), /has started another run/);
    assert.equal((await api("jobs/sync")).can_retry, true, "the later failure was not retried");
  },

  async "a resolved deadlock disappears"() {
    await makeDeadlock();
    // No newer wait graph arrives, so the page has to drop the old one by itself.
    await stall("/why");
    await browser.click("main button", "Break");
    await browser.type("stuck");
    assert.match(await confirm(), /was broken/);
    await shows("table[aria-label=Holders]", "web-2:4");
    assert.doesNotMatch(await read("main"), /Deadlock\./);
  },

  async "a deadlock disappears with its holder"() {
    await makeDeadlock();
    await stall("/why");
    await api("locks/a/break", {});
    await shows("table[aria-label=Holders]", "web-2:4");
    assert.doesNotMatch(await read("main"), /Deadlock\./);
  },

  async "the survivor of a deadlock is not broken"() {
    await makeDeadlock();
    await browser.click("main button", "Break");
    await browser.type("stuck");
    await api("locks/b/break", {});
    const result = await confirm();
    assert.equal((await api("locks/a")).holders[0].owner, "web-1:1");
    assert.match(result, /no longer known to be in a deadlock/);
    await browser.press("Escape");
    await browser.until(`!${text("main")}.includes("Deadlock.")`);
  },

  async "a queued freeze is not a caller"() {
    await claim("deploy", "ci-1");
    await freeze("deploy", "sale week");
    await browser.go(home);
    await shows("table[aria-label='Frozen keys']", "sale week");
    assert.match(await read(".counts"), /0 callers waiting/);
    assert.doesNotMatch(await read("main"), /Most contended/);
    await browser.click("nav a", "Locks");
    await shows("tr[data-key=deploy]", "frozen");
    assert.equal(await read("tr[data-key=deploy] [data-head=Waiting]"), "");
    await browser.click(".choice", "Has waiters");
    await shows("main", "No matching key has waiters");
    await openKey("deploy");
    await shows("main", "No waiters");
    await browser.click("main button", "Unfreeze");
    assert.equal(await confirm(), "The freeze was lifted.");
    await browser.until(`${text(".head .faint")} === "held"`);
  },

  /** `on_call.rs` holds `orders/1`. */
  async "a token does not see an empty store"() {
    await browser.go(`${home}#/locks`);
    await enterToken("writer");
    for (const page of ["Locks", "Elections", "Jobs", "Rate limits", "Incidents", "Store"]) {
      await browser.click("nav a", page);
      await browser.until(`document.title.startsWith("${page}") && ${text("#state")}`);
      assert.match(await read("main"), /^[^\n]*does not allow `read`[^\n]*$/, page);
      assert.equal(await read("#state"), "no access");
    }
    await browser.click("nav a", "Locks");
    await browser.click("header button", "Change token");
    await enterToken("reader");
    await shows("tbody", "orders/1");
    await browser.click("header button", "Change token");
    await enterToken("billing");
    await shows("main", "No key that this token can read");
    assert.doesNotMatch(await read("main"), /orders|store has no/);
    await browser.click("nav a", "Jobs");
    await shows("main", "among the keys that this token can read");
  },

  async "the store page notices an outage"() {
    await browser.go(`${home}#/store`);
    await browser.until(`${element(".findings")} !== null`);
    // A slow response must not delay the next poll.
    await browser.evaluate(`{
      const [realFetch, later] = [fetch, setTimeout];
      window.fetch = (...all) => new Promise((go) => later(go, 400)).then(() => realFetch(...all));
      window.setTimeout = (call, ms) => later(call, (window.pause = ms));
    }`);
    await polls("v1/health", 2);
    assert.equal(await browser.evaluate("window.pause"), 2000);
    await request("stop the store");
    await polls("v1/health", 3);
    assert.notEqual(await read(".banner"), "");
    assert.notEqual(await read("#state"), "live");
    assert.equal(await browser.evaluate(element(".verdict.fine")), null);
  },

  async "a hanging gateway is not live"() {
    await openKey("k");
    await browser.until(`${text(".head .faint")} === "free"`);
    await request("pause the gateway");
    await browser.until(`${text("#state")} !== "live"`);
    assert.equal(await read(".head .faint"), "unknown");
    assert.doesNotMatch(await read("main"), /is not held|No waiters/);
    await request("resume the gateway");
    await browser.until(`${text("#state")} === "live" && ${text(".head .faint")} === "free"`);
  },

  async "a quarantined store is not empty"() {
    for (const page of ["locks", "", "store"]) {
      await browser.go(`${home}#/${page}`);
      await browser.until(`${text("#state")} === "live"`);
      assert.match(await read("main"), /may have lost track/, page);
      assert.doesNotMatch(await read("main"), /has no holders|No problems|documented guarantees/);
    }
  },

  async "whitespace does not make a key free"() {
    await claim("deploy", "ci-1");
    await browser.go(`${home}#/locks?search=deploy+`);
    await shows(".head", " found");
    assert.match(await read("main"), /ci-1/);
    await openKey("deploy ");
    await shows("main", "No waiters");
    assert.doesNotMatch(await read("main"), /free|not held/);
    await browser.click("main a", "deploy");
    await shows("main", "ci-1");
  },

  async "an overdue job is titled overdue"() {
    await runJob("tick", { every_ms: 1_000 }, true);
    await browser.go(home);
    await shows("[data-kind=missed_job]", "tick");
    await openKey("tick");
    await shows(".head", "job, ");
    assert.equal(await read(".head .faint"), "job, overdue");
    assert.match(await read("main .verdict"), /No run has started/);
    assert.match(await read("main dl"), /Schedule\s+every 1s.*Next run\s+was due on/s);
  },

  async "a job's page explains what can be done"() {
    await runJob("tick", { every_ms: 1_000 }, false);
    await openKey("tick");
    await shows("main dl", "which is over");
    assert.equal(await browser.evaluate(element("main button")), null);

    await api("jobs/tick/pause", { reason: "<b>audit</b>" });
    await shows("main dl", "by 127.0.0.1: <b>audit</b>");
    assert.equal(await read(".head .faint"), "job, paused");
    await browser.click("nav a", "Overview");
    await shows("table[aria-label='Paused jobs']", "<b>audit</b>");

    await api("jobs/report/begin", { cron: "0 3 1 1 *", zone: "Europe/Berlin", ttl_ms: 600_000 });
    await api("locks/report/break", { reason: "it hangs" });
    await openKey("report");
    await shows("main dl", "it hangs");
    assert.match(await read("main dl"), /Broken\s+by 127\.0\.0\.1.*0 3 1 1 \* \(Europe\/Berlin\)/s);
  },

  async "every page fits every width"() {
    const [key, owner] = ["billing-invoices-monthly", "worker-7f9c4d8b6-x2k4q.prod.internal:41822"];
    for (let version = 1; version <= 20; version += 1) {
      await runJob(key, { version: `${version}`.padStart(40, "f"), owner }, version < 20);
    }
    await runJob("nightly-report", { cron: "0 3 * * *", zone: "UTC", owner }, true);
    await api("jobs/nightly-report/pause", { reason: "the warehouse is migrating", for_ms: 9e6 });
    for (const reason of ["it hangs on the payment provider", null]) {
      await claim("checkout-eu-west-1", owner);
      if (reason !== null) await api("locks/checkout-eu-west-1/break", { reason });
    }
    await freeze("checkout-eu-west-1", "no deployments during the sale");
    await claim("checkout-eu-west-1", owner);
    await api("elections/scheduler/campaign", { owner, note: "10.0.0.8:8080", ttl_ms: 600_000 });
    await api("limits/api/take", { rate: "100/h" });
    for (const [page, words] of [
      ["", "Paused jobs"], ["incidents", "it hangs"], ["locks", "scheduler"],
      ["elections", "10.0.0.8"], ["jobs", "migrating"], ["rates", "100"], ["store", "checked"],
      [`locks/${key}`, "Ran on"], ["locks/nightly-report", "Ran on"],
      ["locks/checkout-eu-west-1", "it hangs"],
    ]) {
      await browser.go(`${home}#/${page}`);
      await shows("main", words);
      for (const width of [375, 721, 768, 850, 900, 1041, 1280]) {
        await browser.resize({ width, height: 900 });
        // Drawings adapt to the width at the next redraw.
        await browser.until(`[...document.querySelectorAll("header, main > *, table")]
          .every((it) => it.getBoundingClientRect().right <= ${width - 14} || it.matches("header"))
          && document.documentElement.scrollWidth <= ${width}`);
        if (![375, 768, 850, 1280].includes(width)) continue;
        const name = ` ${page.replace("/", " ")} ${width}.png`;
        fs.writeFileSync(picture.replace(/.png$/, name), await browser.screenshot());
      }
      assert.deepEqual(await browser.nameless(), [], page);
      assert.doesNotMatch(await read("main"), /undefined|null|false|NaN|\[object/, page);
    }
  },
};

try {
  await scenarios[scenario]();
  // Chromium also reports each rejected or failed request as an error.
  assert.deepEqual(browser.errors.filter((error) => !error.includes("Failed to load")), []);
} catch (error) {
  console.error(error);
  process.exitCode = 1;
}
fs.writeFileSync(picture, await browser.screenshot());
await browser.close();
process.exit();
