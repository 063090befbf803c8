// The app for clients/header/play.py. The middleware is before or after the parser and the compression.

import fs from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

import compression from "compression";
import { Client, idempotencyMiddleware } from "leasehold-client";

const [variant, store, folder] = process.argv.slice(2);
const [name, order] = variant.split("-");
const { default: express } = await import(name);
const client = new Client(store, { responseTimeout: 20_000 });

/** @param {import("express").Request} req @param {import("express").Response} res */
async function handle(req, res) {
  const { status, mode, headers } = JSON.parse(req.get("x-plan"));
  fs.appendFileSync(`${folder}/runs`, `${Array.isArray(req.body) ? JSON.stringify(req.body) : ""}\n`);
  while (fs.existsSync(`${folder}/gate`)) await sleep(10);
  const answer = fs.readFileSync(`${folder}/answer`);
  if (mode === "throw") throw new Error("planned");
  if (mode === "whole") return res.status(status).set(headers).send(answer);
  await new Promise((resolve) => {
    res.writeHead(status, headers).write(answer.subarray(0, 10));
    setTimeout(resolve, 10);
  });
  if (mode === "break") throw new Error("planned");
  res.write(answer.subarray(10).toString("hex"), "hex");
  return res.end();
}

const others = [compression(), express.json({ limit: "1mb" })];
const route = [...(order === "before" ? others : []), (req, res, next) => handle(req, res).catch(next)];
const app = express();
app.use((req, _, next) => {
  if ("x-user" in req.headers) req.user = { id: req.get("x-user") };
  next();
}, order === "after" ? others : []);
const caller = async (req) => req.user?.id;
const strict = { caller, required: true, stores: () => true, headers: ["X-Receipt"], maxBody: 100 };
app.use("/strict", idempotencyMiddleware(client, strict), route);
app.use("/lenient", idempotencyMiddleware(client, { caller, stores: (status) => status < 500, anyHost: true }), route);
app.use("/mounted", idempotencyMiddleware(client, { caller }), route);
app.use("/twice", idempotencyMiddleware(client, { caller }));
app.use(idempotencyMiddleware(client, { caller: (req) => req.user?.id }));
app.use(route);
const server = app.listen(0, "127.0.0.1", () => console.log(String(server.address().port)));
