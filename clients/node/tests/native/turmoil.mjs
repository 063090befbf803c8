// Node and `leasehold run` want one key, and its holders are killed and paused.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { MODULE, start } from "../programs.mjs";

const { LEASEHOLD, STORE } = process.env;
const TTL = 2_000;

// A line is TIME FENCE PROCESS. The time lies within the hold: it is read before the check, and
// the program kills its command before the deadline.
const KINDS = {
  node: (store, log) => start(`
    import { appendFileSync } from "node:fs";
    import { setTimeout as sleep } from "node:timers/promises";
    import { Client, Lost } from ${MODULE};
    await new Client("${store}").withLock("turmoil", async (held) => {
      for (;; await sleep(20)) {
        const time = Date.now();
        held.check();
        appendFileSync("${log}", time + " " + held.fence + " " + process.pid + "\\n");
      }
    }, { ttl: ${TTL} }).catch((error) => { if (!(error instanceof Lost)) throw error; });`),
  run(store, log) {
    const work = 'while t=$(date +%s%3N); do echo "$t $LEASEHOLD_FENCE $1" >>"$2"; sleep 0.05; done';
    const script = `exec "$0" run turmoil -q --store "$1" --ttl ${TTL}ms -- sh -c '${work}' - $$ "$2"`;
    const command = ["--pdeathsig", "KILL", "sh", "-c", script, LEASEHOLD, store, log];
    const child = spawn("setpriv", command, { stdio: "ignore" });
    return Object.assign(child, { ended: once(child, "exit") });
  },
};

async function survives(store, folder) {
  const log = path.join(folder, "log");
  fs.writeFileSync(log, "");
  const lines = () => fs.readFileSync(log, "utf8").split("\n").slice(0, -1)
    .map((line) => line.split(" ").map(Number));
  const [living, until] = [new Map(), Date.now() + 90_000];
  const begin = (kind) => {
    const child = KINDS[kind](store, log);
    living.set(child.pid, Object.assign(child, { kind }));
    child.ended.then(() => living.delete(child.pid) && begin(kind));
  };
  const nextHolder = async (after) => {
    for (;; await sleep(50)) {
      assert.ok(Date.now() < until, "nobody gets the lock");
      const [, fence, pid] = lines().at(-1) ?? [];
      if (fence > after && living.has(pid)) return [fence, living.get(pid)];
    }
  };
  const faults = { node: ["SIGSTOP", "SIGKILL"], run: ["SIGSTOP", "SIGKILL"] };
  try {
    Object.keys(KINDS).forEach(begin);
    for (let [fence, holder] = await nextHolder(0); faults.node.length + faults.run.length > 0;) {
      await sleep(300); // the other one wants the key meanwhile
      const [hit, fault] = [holder, faults[holder.kind].shift() ?? "SIGKILL"];
      hit.kill(fault);
      // A process that is paused in a transaction of SQLite blocks the others until it goes on.
      if (fault === "SIGSTOP") await sleep(1.5 * TTL).then(() => hit.kill("SIGCONT"));
      [fence, holder] = await nextHolder(fence);
    }
  } finally {
    const left = [...living.values()];
    living.clear();
    await Promise.all(left.map((child) => child.kill("SIGKILL") && child.ended));
  }
  const history = lines().sort((one, other) => one[0] - other[0] || one[1] - other[1]);
  history.forEach(([time, fence, pid], index) => {
    const [, before = 0, other] = history[index - 1] ?? [];
    assert.ok(fence > before || (fence === before && pid === other), `two holders at ${time}`);
  });
}

describe("Node and the program never overlap", { concurrency: true }, () => {
  for (const kind of ["redis", "sqlite"]) {
    test(kind, async (context) => {
      const folder = fs.mkdtempSync(path.join(os.tmpdir(), "leasehold-"));
      context.after(() => fs.rmSync(folder, { recursive: true, maxRetries: 5 }));
      await survives(kind === "redis" ? STORE : `sqlite:${folder}/locks.db`, folder);
    });
  }
});
