// Request-reply: a price service and its caller. They would normally be separate processes.
// Start a cluster with `varve up`, then run `node examples/request-reply.ts`.

import { z } from "zod";
import { connect, RemoteError, topic } from "../packages/client/src/index.ts";

await using varve = await connect(process.env.VARVE_BOOTSTRAP ?? "127.0.0.1:7070");
const prices = topic("prices", z.object({ item: z.string() }), { reply: z.object({ price: z.number() }) });
await varve.admin.createTopic({ name: prices, partitions: 3, ifNotExists: true });

const menu = new Map([
  ["tea", 4],
  ["coffee", 5],
]);
const server = varve.serve(prices, ({ value: { item } }) => {
  const price = menu.get(item);
  if (price === undefined) throw new Error(`we do not sell ${item}`);
  return { price };
});

for (const item of ["tea", "coffee", "cake"]) {
  try {
    const reply = await varve.request(prices, { value: { item } }, { timeoutMs: 20_000 });
    console.log(`${item} costs ${reply.value.price}`);
  } catch (error) {
    if (!(error instanceof RemoteError)) throw error;
    console.log(`the server says: ${error.message}`);
  }
}

server.close();
await server;
