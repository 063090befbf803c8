import pg from "pg";
import { Client } from "leasehold-client";

async function credit({ connection }) {
  const { rows } = await connection.query("SELECT balance FROM accounts WHERE id = 7");
  const balance = BigInt(rows[0].balance) + 10n;
  await connection.query("UPDATE accounts SET balance = $1 WHERE id = 7", [balance]);
  return balance;
}

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
const client = new Client(process.env.LEASEHOLD_STORE);
try {
  const balance = await client.transaction("accounts/7", pool, credit);
  console.log(`the new balance is ${balance}`);
} finally {
  await client.close();
  await pool.end();
}
