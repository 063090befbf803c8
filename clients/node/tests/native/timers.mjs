// The tests of a program, with the fake timers of Jest and of Vitest.

import { execFile } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";

const CASES = `
  test("locks", async () => {
    runner.useFakeTimers();
    const client = new Client("memory:");
    // So many calls give the event loop a turn.
    for (let left = 300; left > 0; left -= 1) await client.withLock("free", () => {});
    await client.withLock("held", async (held) => {
      await expect(client.acquire("held", { wait: 20 })).rejects.toThrow("not acquired");
      runner.runAllTimers();
      expect(held.signal.aborted).toBe(false);
    });
    expect(runner.getTimerCount()).toBe(0);
  }, 30_000);

  const shared = new Client("memory:");
  beforeEach(() => testing.reset());
  test.each([1, 2])("test helpers %i", async () => {
    runner.useFakeTimers();
    expect(await shared.migrate("schema", "v1", () => {})).toBe(true);
    await testing.provideHold(shared, "k", (held) => testing.simulateOutage(async () => {
      expect(held.signal.aborted).toBe(true);
      await expect(shared.acquire("other", { wait: 20 })).rejects.toThrow("outage");
    }));
  }, 30_000);`;

for (const [runner, file, head, words] of [
  ["jest", "fake.test.cjs", 'const { Client, testing } = require("leasehold-client"), runner = jest;',
    ["--config", '{"transform":{},"testMatch":["**/*.cjs"]}', "--runInBand", "--no-watchman"]],
  ["vitest", "fake.test.mjs", 'import { Client, testing } from "leasehold-client"; const runner = vi;',
    ["run", "--globals", "--no-cache"]],
]) {
  test(`the fake timers of ${runner} concern no lock`, async () => {
    const cwd = fs.mkdtempSync(path.resolve(runner));
    fs.writeFileSync(path.join(cwd, "package.json"), "{}");
    fs.writeFileSync(path.join(cwd, file), head + CASES);
    await promisify(execFile)(path.resolve("../node_modules/.bin", runner), words, { cwd });
  });
}
