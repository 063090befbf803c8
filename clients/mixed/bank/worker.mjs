// The bank's worker in Node. workers.py says what it does.

import readline from "node:readline";

import { Client } from "leasehold-client";

const [store, ttlMs, url] = process.argv.slice(2);
const client = new Client(store);
const ttl = `${ttlMs}ms`;
const isPostgres = url.startsWith("postgres");
const { default: driver } = await import(isPostgres ? "pg" : "mysql2/promise");
const pool = isPostgres ? new driver.Pool({ connectionString: url }) : driver.createPool(url);

/**
 * @param {{ query(sql: string): Promise<any> }} db
 * @param {number[]} transfer
 */
async function book(db, [id, source, target, amount]) {
  const balance = async (/** @type {number} */ account) => {
    const answer = await db.query(`SELECT balance FROM accounts WHERE id = ${account}`);
    return Number((answer.rows ?? answer[0])[0].balance);
  };
  const [debited, credited] = [await balance(source) - amount, await balance(target) + amount];
  await db.query(`UPDATE accounts SET balance = ${debited} WHERE id = ${source}`);
  await db.query(`INSERT INTO ledger VALUES (${id})`);
  await db.query(`UPDATE accounts SET balance = ${credited} WHERE id = ${target}`);
  return "booked";
}

/** @param {number[]} transfer */
async function inBareTransaction(transfer) {
  const db = await (isPostgres ? pool.connect() : pool.getConnection());
  db.on("error", console.error);
  try {
    await db.query("BEGIN");
    const result = await book(db, transfer);
    await db.query("COMMIT");
    return result;
  } finally {
    if (isPostgres) db.release(true);
    else db.destroy();
  }
}

/** @param {string} line */
function handle(line) {
  const transfer = line.split(" ").slice(1).map(Number);
  const [id, source, target] = transfer;
  const [key, keys] = [`transfers/${id}`, [`accounts/${source}`, `accounts/${target}`]];
  if (line.startsWith("fenced")) {
    const options = { connection: pool, keys, payload: line, ttl };
    return client.withIdempotencyKey(key, ({ connection }) => book(connection, transfer), options);
  }
  const work = () => client.withLocks(keys, () => inBareTransaction(transfer), { ttl });
  return client.withIdempotencyKey(key, work, { ttl });
}

for await (const line of readline.createInterface(process.stdin)) {
  console.log(await handle(line).then(() => "ack", (error) => `nack ${error}`.replaceAll("\n", " ")));
}
