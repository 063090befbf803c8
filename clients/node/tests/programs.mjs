// Other programs, which the tests start.

import { spawn } from "node:child_process";
import { once } from "node:events";
import readline from "node:readline";

export const MODULE = JSON.stringify(new URL("../leasehold-client.mjs", import.meta.url));

/** Starts a module with this text. It dies with the test. */
export function start(text, env = {}, node = process.execPath) {
  const command = ["--pdeathsig", "KILL", node, "--input-type=module", "--eval", text];
  const options = { stdio: ["pipe", "pipe", "inherit"], env: { ...process.env, ...env } };
  const child = spawn("setpriv", command, options);
  const lines = readline.createInterface(child.stdout)[Symbol.asyncIterator]();
  const ended = once(child, "exit").then(([code, signal]) => code ?? signal);
  return Object.assign(child, { ended, line: async () => (await lines.next()).value });
}

/** The same, with `client` as a copy of this client. */
export const beside = (client, text, env) => start(`
  import * as leasehold from ${MODULE};
  const client = new leasehold.Client(...${JSON.stringify(client.settings())});
  ${text}`, env);
