// The gateways of each case, and their clients.

import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import readline from "node:readline";
import { afterEach, beforeEach } from "node:test";

import { Client } from "../leasehold-client.mjs";
import { keptPort } from "./port.mjs";
import { Relay } from "./relay.mjs";

const { GATEWAY, LEASEHOLD, STORE, WAY } = process.env;
export const isNative = WAY === "native";

/** A gateway on a free port. It ends with its lifeline, the test. */
export class Gateway {
  async start(listen, store = STORE) {
    listen ??= `127.0.0.1:${await keptPort()}`;
    const command = [LEASEHOLD, "serve", "--no-auth", "--store", store, "--listen", listen];
    const stdio = ["ignore", "ignore", "pipe"];
    this.process = spawn("setpriv", ["--pdeathsig", "KILL", ...command], { stdio });
    this.ended = once(this.process, "exit");
    const [line] = await once(readline.createInterface(this.process.stderr), "line");
    assert.match(line, /at http:\/\//);
    this.address = line.slice(line.indexOf("http://"));
  }

  restart() {
    return this.start(new URL(this.address).host);
  }

  async kill() {
    this.process.kill("SIGKILL"); // works on a stopped process, too
    await this.ended;
  }

  /** Stops the process outside of a transaction of SQLite, in which it would block all others. */
  freeze() {
    this.#halt();
    const probe = ["-cmd", ".timeout 100", STORE.slice("sqlite:".length), "BEGIN IMMEDIATE; ROLLBACK"];
    for (let tries = 0; STORE.startsWith("sqlite:"); tries++) {
      const probed = spawnSync("sqlite3", probe, { encoding: "utf8" });
      if (probed.status === 0) return;
      assert.ok(tries < 50, `the file stays locked: ${probed.error ?? probed.stderr}`);
      this.process.kill("SIGCONT");
      execFileSync("sleep", ["0.02"]);
      this.#halt();
    }
  }

  #halt() {
    this.process.kill("SIGSTOP");
    // The threads go on for a moment after the signal.
    const threads = `/proc/${this.process.pid}/task`;
    const isStopped = (thread) => {
      try {
        return /\) [Tt] /.test(fs.readFileSync(`${threads}/${thread}/stat`, "utf8"));
      } catch {
        return true; // it has ended
      }
    };
    while (!fs.readdirSync(threads).every(isStopped));
  }

  thaw() {
    this.process.kill("SIGCONT");
  }
}

/** A client that outlasts the stalls of a busy machine. */
export const patient = (addresses) => new Client(addresses, { responseTimeout: 4_000 });

export let gateways, addresses, both, detour, astray, first, second;

beforeEach(async () => {
  if (isNative) {
    gateways = await Promise.all([new Relay().start(STORE), new Relay().start(STORE)]);
    addresses = [STORE];
    [both, detour, astray] = [STORE, STORE, STORE].map(patient);
  } else {
    // Only Linux can stop a gateway as `Gateway` does. Elsewhere, relays share a running one.
    gateways = GATEWAY ? [new Relay(), new Relay()] : [new Gateway(), new Gateway()];
    await Promise.all(gateways.map((gateway) => gateway.start(GATEWAY)));
    addresses = gateways.map(({ address }) => address);
    both = patient(addresses);
    detour = patient([`http://127.0.0.1:${await keptPort()}`, addresses[1]]);
    astray = patient([`${addresses[0]}/none`, addresses[1]]);
  }
  [first, second] = gateways.map(({ address }) => patient(address));
});

afterEach(() => Promise.all(gateways.map((gateway) => gateway.kill())));

/** Ends the hold of a key, as an operator does it. */
export function breakLock(key) {
  execFileSync(LEASEHOLD, ["break", key, "--yes", "-q", "--store", STORE]);
}

/** Waits until a hold is lost. The timers of a hold do not keep a program alive, but this does. */
export async function loss(held) {
  const alive = setInterval(() => {}, 1_000);
  if (!held.signal.aborted) await once(held.signal, "abort");
  clearInterval(alive);
}

/** The messages of the process that `work` causes. */
export async function warnings(work) {
  const told = [];
  const listen = ({ name, message }) => told.push(name === "LeaseholdWarning" ? message : name);
  process.on("warning", listen);
  await work(told);
  process.off("warning", listen);
  return told;
}
