// The checks of a fencing token, in a file and in a real Redis.

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";

import Redis from "ioredis";

import * as leasehold from "../../leasehold-client.mjs";

const { Invalid, Stale, checkFenced, redisFenceKey, staleFromRedis, writeFenced } = leasehold;
const read = (file) => fs.readFileSync(new URL(file, import.meta.url), "utf8");

test("a file that was checked refuses an older writer", async () => {
  await checkFenced("checked.csv", 8);
  await assert.rejects(writeFenced("checked.csv", 7, "old"), Stale);
  await assert.rejects(checkFenced("checked.csv", 7), Stale);
  await writeFenced("checked.csv", 8, "new");
  assert.equal(fs.readFileSync("checked.csv", "utf8"), "new");
});

test("the key of a fence has the name that the library gives it", () => {
  const { keys } = JSON.parse(read("fence-keys.json"));
  assert.ok(keys.length > 0);
  for (const [key, name] of keys) {
    if (name === null) assert.throws(() => redisFenceKey(key), Invalid);
    else assert.equal(redisFenceKey(key), name);
  }
});

test("the reference's example lets Redis refuse a stale writer", async (context) => {
  const redis = new Redis(process.env.STORE);
  context.after(() => redis.quit());
  const [, example] = /^```ts\n(import \{ REDIS_FENCE_SCRIPT.*?)^```/ms.exec(read("../../REFERENCE.md"));
  const code = example.replace(/^import (.*) from .*/, "const $1 = leasehold;");
  const write = new (async () => {}).constructor("leasehold", "redis", "held", "text", code);
  await write(leasehold, redis, { fence: 34 }, "new");
  await assert.rejects(write(leasehold, redis, { fence: 33 }, "old"), Stale);
  assert.equal(await redis.get("report:text"), "new");
  assert.equal(await redis.call("NONSENSE").catch(staleFromRedis), null);
});
