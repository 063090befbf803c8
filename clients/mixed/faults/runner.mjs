// The runner of play.py for the Node client. Its first argument is the client's module.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";

const [module, addresses, call, key, script, given] = process.argv.slice(2);
const leasehold = await import(module);
const { ca, ttl, wait, owner, response_timeout: timeout = 15 } = JSON.parse(given);
const options = { ttl: `${ttl}s`, wait: wait * 1000, owner };
const tls = ca && { ca: readFileSync(ca, "utf8") };
const client = new leasehold.Client(addresses.split(","), { tls, responseTimeout: timeout * 1000 });
const OUTCOMES = {
  NotAcquired: "busy", InProgress: "busy", Unavailable: "unavailable", Superseded: "superseded",
  Lost: "lost", JobFailed: "failed",
};

async function work(held) {
  const command = spawn("setpriv", ["--pdeathsig", "KILL", "sh", "-c", script], { stdio: "inherit" });
  held.signal.addEventListener("abort", () => command.kill("SIGKILL"));
  await once(command, "exit");
  held.check();
}

const calls = {
  async acquire() {
    const held = await client.acquire(key, options);
    const grace = ttl / 20;
    console.log("deadline", (Date.now() + held.remaining()) / 1000 + grace);
    return (await held.release()) ? "released" : "lost";
  },
  async job() {
    let reason;
    await client.withJob(key, work, { ...options, version: "1", onSkip: (skip) => (reason = skip.reason) });
    return reason === "running" ? "busy" : "ok";
  },
  id: () => client.withIdempotencyKey(key, work, options),
  lock: () => client.withLock(key, work, options),
  newest: () => client.withLock(key, work, { ...options, newest: true }),
  locks: () => client.withLocks(Array.from({ length: 8 }, (_, number) => `${key}/${number}`), work, options),
  pool: () => client.withAnyLock([key, `${key}/other`], work, options),
  leader: () => client.lead(key, "", work, options),
};

try {
  console.log((await calls[call]()) ?? "ok");
} catch (error) {
  console.error(error.message);
  console.log(OUTCOMES[error.constructor.name] ?? `error ${error.status}`);
}
