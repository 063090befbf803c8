// Delivers a message of each kind to a gateway, and prints its result. Arguments: URL CHECKOUT.
// The releases have stored these ids, so do not change a message.

const [url, checkout] = process.argv.slice(2);
const { Client } = await import(`${checkout}/clients/node/leasehold-client.mjs`);

const data = { z: [1, 10.5, 1e21, null, true], 10: undefined, 9: { é: '<"\n😀>' }, a: new Date(0) };
/** @type {Record<string, [unknown, unknown]>} The payload and the result of each id. */
const messages = {
  bytes: [Buffer.from([0, 255]), undefined],
  text: ["café", "12"],
  data: [data, data],
};

const client = new Client(url);
for (const [name, [payload, result]] of Object.entries(messages)) {
  const work = () => {
    console.log("ran");
    return result;
  };
  const options = { payload, keep: 3650 * 86_400_000 };
  const value = await client.withIdempotencyKey(`node/${name}`, work, options);
  console.log(JSON.stringify(value), typeof value?.a);
}
