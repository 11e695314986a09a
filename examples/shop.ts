// A shop whose orders go exactly once from one table to another, and each get one confirmation.
// Each order is charged, and is refunded unless its parcel ships in time.
// `npm run shop` starts it on PGlite and a cluster in memory. With DATABASE_URL it uses that PostgreSQL server,
// and the cluster at VARVE_BOOTSTRAP.

import { randomUUID } from "node:crypto";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { PGlite } from "@electric-sql/pglite";
import pg from "pg";
import { z } from "zod";
import { createClient, defineQueue, type QueueJobOf, topic } from "../packages/client/src/index.ts";
import {
  type Connection,
  createTables,
  defineOutbox,
  once,
  onceInStep,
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

const orderSchema = z.object({
  customer: z.string().regex(/^\w{1,40}$/),
  amount: z.int32().positive(),
  shipWithinMs: z
    .int32()
    .nonnegative()
    .default(3 * 86_400_000),
});
const orders = topic("shop.orders", orderSchema);
const mail = defineQueue("shop.mail", { jobs: { confirm: orderSchema } });
const payments = defineQueue("shop.payments", {
  steps: true,
  jobs: { pay: orderSchema },
  events: { shipped: z.object({}) },
});
const schema = "varve";
const outbox = defineOutbox({ name: "shop", schema });

await createTables(pool, outbox.sql);
await createTables(pool, sinkSql({ schema }));
for (const sql of [
  "CREATE TABLE IF NOT EXISTS orders (customer text, amount integer)",
  "CREATE TABLE IF NOT EXISTS totals (customer text PRIMARY KEY, amount bigint)",
  "CREATE TABLE IF NOT EXISTS confirmations (customer text, amount integer)",
  "CREATE TABLE IF NOT EXISTS ledger (customer text, entry text, amount integer)",
])
  await database.query(sql);
await varve.admin.createTopic({ name: orders, partitions: 3, ifNotExists: true });

async function placeOrder(db: Connection, order: z.infer<typeof orderSchema>): Promise<string> {
  const id = randomUUID();
  await db.query("INSERT INTO orders VALUES ($1, $2)", [order.customer, order.amount]);
  await outbox.in(db).send(orders, { key: order.customer, value: order });
  await outbox.in(db).add(mail, "confirm", order);
  await outbox.in(db).add(payments, "pay", order, { id });
  return id;
}

/** Charges the order, and then books its shipment or its refund. While it waits, the job holds no worker. */
async function pay(job: QueueJobOf<typeof payments, "pay">): Promise<void> {
  const { customer, amount, shipWithinMs } = job.data;
  const book = (entry: string) => {
    const insert = async (db: Connection) => {
      await db.query("INSERT INTO ledger VALUES ($1, $2, $3)", [customer, entry, amount]);
    };
    return job.step(entry, (step) => onceInStep(pool, step, insert, { schema }));
  };
  await book("charge");
  const parcel = await job.waitFor("shipped", { timeoutMs: shipWithinMs });
  await book(parcel === undefined ? "refund" : "shipment");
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
  varve.queue(payments).work({ pay }),
];

const report = `SELECT customer, amount::text AS total,
  (SELECT json_object_agg(entry, sum) FROM
    (SELECT entry, sum(amount) FROM ledger WHERE customer = totals.customer GROUP BY entry) AS sums) AS ledger,
  (SELECT count(*)::integer FROM confirmations WHERE customer = totals.customer) AS confirmations FROM totals ORDER BY customer`;
const server = createServer(async (request, response) => {
  const respond = (status: number, body: unknown) =>
    response.writeHead(status, { "content-type": "application/json" }).end(`${JSON.stringify(body)}\n`);
  try {
    if (request.method !== "POST") return respond(200, (await database.query(report)).rows);
    const shipped = /^\/([\da-f-]{36})\/shipped$/.exec(request.url!)?.[1];
    if (shipped !== undefined) {
      await transaction(pool, (db: Connection) => outbox.in(db).notify(payments, shipped, "shipped", {}));
      return respond(202, { id: shipped });
    }
    if (!(Number(request.headers["content-length"]) <= 1_000)) return respond(413, "an order has at most 1,000 bytes");
    const order = orderSchema.safeParse(await json(request).catch(() => undefined));
    if (!order.success) return respond(400, z.prettifyError(order.error));
    const id = await transaction(pool, (db: Connection) => placeOrder(db, order.data));
    respond(201, { id, ...order.data });
  } catch (error) {
    respond(503, String(error));
  }
});
server.listen(Number(PORT), "127.0.0.1", () => {
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  console.log(
    `Order:  curl ${url} -d '{"customer":"ada","amount":40}'\nShip:   curl -X POST ${url}/ID/shipped\nTotals: curl ${url}`,
  );
});

await new Promise((resolve) => process.once("SIGINT", resolve).once("SIGTERM", resolve));
server.close();
for (const run of runs) run.close();
await Promise.all(runs);
await varve.close();
await (pool instanceof PGlite ? pool.close() : pool.end());
