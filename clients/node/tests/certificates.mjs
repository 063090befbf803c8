// Certificate errors, with real gateways.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import readline from "node:readline";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { Client } from "../leasehold-client.mjs";
import { keptPort } from "./port.mjs";

const { CERTIFICATES, LEASEHOLD, STORE } = process.env;
const CA = `ca=${CERTIFICATES}/ca.pem`;
/** @param {string} address */
const patient = (address) => new Client(`https://${address}`, { responseTimeout: 4_000 });

/**
 * @param {import("node:test").TestContext} context @param {string} name The certificate.
 * @param {string[]} options @param {string} [host]
 */
async function gateway(context, name, options = [], host = undefined) {
  host ??= `127.0.0.1:${await keptPort()}`;
  const tls = ["--tls-cert", `${CERTIFICATES}/${name}.pem`, "--tls-key", `${CERTIFICATES}/${name}.key`, ...options];
  const command = ["--pdeathsig", "KILL", LEASEHOLD, "serve", "--no-auth", "--store", STORE, "--listen", host, ...tls];
  const child = spawn("setpriv", command, { stdio: ["ignore", "ignore", "pipe"] });
  const exited = once(child, "exit");
  const kill = () => (child.kill("SIGKILL"), exited);
  context.after(kill);
  for await (const line of readline.createInterface(child.stderr)) if (line.includes("at https://")) return { host, kill };
  assert.fail("the gateway did not start");
}

test("each call is denied with advice", async (context) => {
  const { host } = await gateway(context, "server", ["--tls-client-ca", `${CERTIFICATES}/wrong-ca.pem`]);
  for (const [address, message] of [
    [host, /Specify its CA with `\?ca=`/],
    [`${host},127.0.0.1:${await keptPort()}`, /Specify its CA/],
    [`${host}?${CA}`, /`\?cert=`/],
    [`${host}?${CA}&cert=${CERTIFICATES}/client.pem&key=${CERTIFICATES}/client.key`, /`\?cert=`/],
    [`${(await gateway(context, "misnamed")).host}?${CA}`, /a name from the certificate/],
    [`${(await gateway(context, "expired")).host}?${CA}`, /clock/],
  ]) {
    const [client, denied] = [patient(address), { name: "Denied", message }];
    await assert.rejects(client.take("k", "9/s", { away: "open" }), denied);
    await assert.rejects(client.acquire("k"), denied);
    await assert.rejects(client.events("k").next(), denied);
  }
});

test("requests and renewals fail over", async (context) => {
  const [bad, good] = [await gateway(context, "misnamed"), await gateway(context, "server")];
  assert.ok(await (await patient(`${bad.host},${good.host}?${CA}`).acquire("failover")).release());
  const first = await gateway(context, "server");
  const held = await patient(`${first.host},${bad.host},${good.host}?${CA}`).acquire("renewed", { ttl: 12_000 });
  await first.kill();
  while (held.remaining() >= 8_800) await sleep(10);
  while (held.remaining() > 0 && held.remaining() < 8_800) await sleep(10);
  assert.ok(await held.release());
});

test("rotating credentials never fail open", async (context) => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "leasehold-"));
  context.after(() => fs.rmSync(folder, { recursive: true }));
  fs.writeFileSync(`${folder}/token`, "token");
  const { host, kill } = await gateway(context, "server");
  const client = patient(`${host}?${CA}&credentials_file=${folder}/token`);
  await client.jobs();
  await kill();
  await gateway(context, "expired", [], host);
  await assert.rejects(client.take("k", "9/s", { away: "open" }), /^Unavailable: .*clock/);
});
