// A shop whose orders go exactly once from one table to another, and each get one confirmation.
// `npm run shop` starts it on PGlite and a cluster in memory. With DATABASE_URL it uses that PostgreSQL server,
// and the cluster at VARVE_BOOTSTRAP.

import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { PGlite } from "@electric-sql/pglite";
import pg from "pg";
import { z } from "zod";
import { createClient, defineQueue, topic } from "../packages/client/src/index.ts";
import {
  type Connection,
  createTables,
  defineOutbox,
  once,
  sink,
  sinkSql,
  transaction,
} from "../packages/integrations/postgres/src/index.ts";
import { startCluster } from "../packages/tools/testing/src/index.ts";

const { DATABASE_URL, VARVE_BOOTSTRAP = "127.0.0.1:7070", PORT = "3000" } = process.env;
const pool = DATABASE_URL === undefined ? new PGlite() : new pg.Pool({ connectionString: DATABASE_URL });
// Without a listener, a lost idle connection would end the process.
if (pool instanceof pg.Pool) pool.on("error", (error) => console.warn(error.message));
const database: Connection = pool;
await using cluster = DATABASE_URL === undefined ? await startCluster({ brokers: 1 }) : undefined;
const varve = (await cluster?.connect()) ?? createClient(VARVE_BOOTSTRAP);

const orderSchema = z.object({ customer: z.string().regex(/^\w{1,40}$/), amount: z.int32().positive() });
const orders = topic("shop.orders", orderSchema);
const mail = defineQueue("shop.mail", { jobs: { confirm: orderSchema } });
const schema = "varve";
const outbox = defineOutbox({ name: "shop", schema });

await createTables(pool, outbox.sql);
await createTables(pool, sinkSql({ schema }));
for (const sql of [
  "CREATE TABLE IF NOT EXISTS orders (customer text, amount integer)",
  "CREATE TABLE IF NOT EXISTS totals (customer text PRIMARY KEY, amount bigint)",
  "CREATE TABLE IF NOT EXISTS confirmations (customer text, amount integer)",
])
  await database.query(sql);
await varve.admin.createTopic({ name: orders, partitions: 3, ifNotExists: true });

async function placeOrder(db: Connection, order: z.infer<typeof orderSchema>): Promise<void> {
  await db.query("INSERT INTO orders VALUES ($1, $2)", [order.customer, order.amount]);
  await outbox.in(db).send(orders, { key: order.customer, value: order });
  await outbox.in(db).add(mail, "confirm", order);
}

const addToTotal =
  "INSERT INTO totals VALUES ($1, $2) ON CONFLICT (customer) DO UPDATE SET amount = totals.amount + $2";
const runs = [
  outbox.relay(varve, pool),
  sink(varve, pool, { id: "shop.totals", topics: orders, schema }, async (records, db: Connection) => {
    for (const { value } of records) await db.query(addToTotal, [value.customer, value.amount]);
  }),
  varve.queue(mail).work({
    async confirm(job) {
      const values = [job.data.customer, job.data.amount];
      const confirm = (db: Connection) => db.query("INSERT INTO confirmations VALUES ($1, $2)", values);
      await once(pool, job, confirm, { schema });
    },
  }),
];

const report = `SELECT customer, amount::text AS total,
  (SELECT count(*)::integer FROM confirmations WHERE customer = totals.customer) AS confirmations FROM totals ORDER BY customer`;
const server = createServer(async (request, response) => {
  const respond = (status: number, body: unknown) =>
    response.writeHead(status, { "content-type": "application/json" }).end(`${JSON.stringify(body)}\n`);
  try {
    if (request.method !== "POST") return respond(200, (await database.query(report)).rows);
    if (!(Number(request.headers["content-length"]) <= 1_000)) return respond(413, "an order has at most 1,000 bytes");
    const order = orderSchema.safeParse(await json(request).catch(() => undefined));
    if (!order.success) return respond(400, z.prettifyError(order.error));
    await transaction(pool, (db: Connection) => placeOrder(db, order.data));
    respond(201, order.data);
  } catch (error) {
    respond(503, String(error));
  }
});
server.listen(Number(PORT), "127.0.0.1", () => {
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  console.log(`Order:  curl ${url} -d '{"customer":"ada","amount":40}'\nTotals: curl ${url}`);
});

await new Promise((resolve) => process.once("SIGINT", resolve).once("SIGTERM", resolve));
server.close();
for (const run of runs) run.close();
await Promise.all(runs);
await varve.close();
await (pool instanceof PGlite ? pool.close() : pool.end());
