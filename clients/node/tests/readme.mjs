// The examples of the README and of the reference, in their order.

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";

import * as leasehold from "../leasehold-client.mjs";
import { gateways } from "./site.mjs";

const AsyncFunction = (async () => {}).constructor;

test("each example of the README and of the reference runs", async () => {
  const read = (page) => fs.readFileSync(new URL(page, import.meta.url), "utf8");
  let text = read("../README.md") + read("../REFERENCE.md");
  for (const [index, { address }] of gateways.entries()) {
    text = text.replaceAll(`http://locks-${index + 1}:7600`, address);
  }
  text = text.replaceAll("redis://localhost:6379", gateways[0].address);
  text = text.replace(/^import (.*) from "leasehold-client";$/gm, "const $1 = leasehold;");
  const examples = [...text.matchAll(/^```js\n(.*?)^```/gms)].map(([, example]) => example);
  assert.ok(examples.length >= 7);

  const called = new Set();
  const names = ["charge", "send", "work"];
  const app = Object.fromEntries(names.map((name) => [name, () => void called.add(name)]));
  const statements = [];
  const sql = (parts, ...values) => statements.push([parts.join("?"), ...values]);
  Object.assign(app, {
    leasehold,
    pages: [1, 2],
    token: "secret",
    queue: [],
    db: { begin: (work) => work(sql) },
  });

  await new AsyncFunction(...Object.keys(app), examples.join("\n"))(...Object.values(app));
  assert.deepEqual([...called].sort(), names);
  assert.ok(statements[0][1] > 0, "the fence comes first");
});
