// The decorators of the client among those of NestJS.

import "reflect-metadata";

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";

import { Controller, Get, Module, Param, UseGuards } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { Interval, ScheduleModule, SchedulerRegistry } from "@nestjs/schedule";
import { transformSync } from "esbuild";
import { defer } from "rxjs";

import { Client, current } from "../../leasehold-client.mjs";

/** Applies decorators as TypeScript does: the last one comes first. */
function decorate({ prototype }, name, ...decorators) {
  const method = Object.getOwnPropertyDescriptor(prototype, name);
  Object.defineProperty(prototype, name, Reflect.decorate(decorators, prototype, name, method));
}

test("a route, a guard and a schedule stay, in each order of the decorators", async (context) => {
  const locks = new Client("memory:");
  let tick;
  const ticked = new Promise((resolve) => (tick = resolve));
  class Billing {
    above(id) { return `${id} ${current().key}`; }
    below() { return current().key; }
    guarded() { return "secret"; }
    scheduled() { tick(current().key); }
  }
  Param("id")(Billing.prototype, "above", 0);
  decorate(Billing, "above", locks.locked((id) => `invoices/${id}`), Get("above/:id"));
  decorate(Billing, "below", Get("below"), locks.locked("below"));
  const guard = UseGuards({ canActivate: () => false });
  decorate(Billing, "guarded", Get("guarded"), locks.locked("guarded"), guard);
  decorate(Billing, "scheduled", locks.once("report", { version: "1" }), Interval(20));
  Controller()(Billing);
  class App {}
  Module({ imports: [ScheduleModule.forRoot()], controllers: [Billing] })(App);

  const app = await NestFactory.create(App, { logger: false, forceCloseConnections: true });
  context.after(() => app.close());
  await app.listen(0, "127.0.0.1");
  const get = async (path) => fetch(`${await app.getUrl()}/${path}`);
  assert.equal((await get("guarded")).status, 403);
  assert.equal(await (await get("above/7")).text(), "7 invoices/7");
  assert.equal(await (await get("below")).text(), "below");
  assert.equal(await ticked, "report");
});

test("the reference's service locks, and runs its job once", async (context) => {
  const page = fs.readFileSync(new URL("../../REFERENCE.md", import.meta.url), "utf8");
  const [source] = /^import \{ Injectable.*?(?=^```)/ms.exec(page);
  const { code } = transformSync(source.replace("Client.default()", 'new Client("memory:")'), {
    loader: "ts",
    tsconfigRaw: { compilerOptions: { experimentalDecorators: true } },
  });
  const file = new URL(`billing-${process.pid}.mjs`, import.meta.url);
  fs.writeFileSync(file, code.replace('"leasehold-client"', '"../../leasehold-client.mjs"'));
  context.after(() => fs.rmSync(file));
  const { BillingService } = await import(file);
  class App {}
  Module({ imports: [ScheduleModule.forRoot()], providers: [BillingService] })(App);

  const app = await NestFactory.createApplicationContext(App, { logger: false });
  context.after(() => app.close());
  assert.match(await app.get(BillingService).send(7), /^sent invoice 7 with token [1-9]/);
  const log = context.mock.method(console, "log", () => {});
  const [job] = app.get(SchedulerRegistry).getCronJobs().values();
  job.waitForCompletion = true;
  await job.fireOnTick();
  assert.equal(log.mock.callCount(), 1);
  await job.fireOnTick();
  assert.equal(log.mock.callCount(), 1);
});

test("an Observable is refused, because it would run after the lock", async () => {
  const lazy = new Client("memory:").locked("k")(() => defer(async () => 1));
  await assert.rejects(lazy(), /lastValueFrom/);
});
