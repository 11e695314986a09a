// The relay of docs/recipes/outbox.md, with a crash, a rollback and commits out of order.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@varve/client";
import pg from "pg";
import { placeOrder, shipments } from "./dist/orders.js";
import { enqueue, outboxTable, relay } from "./dist/outbox.js";

test("each committed order is shipped once", { timeout: 90_000 }, async (t) => {
  const until = async (isDone) => {
    while (!(await isDone())) await sleep(20, undefined, { signal: t.signal });
  };
  const clients = Array.from({ length: 4 }, () => new pg.Client(process.env.DATABASE_URL));
  const [db, slow, ...relayClients] = clients;
  const varve = await connect(process.env.VARVE_BOOTSTRAP);
  t.after(() => Promise.all([varve.close(), ...clients.map((client) => client.end())]));
  for (const client of clients) await client.connect();
  await db.query(`${outboxTable}; CREATE TABLE orders (id text PRIMARY KEY)`);
  const rowCount = async () => (await db.query("SELECT FROM outbox")).rowCount;
  await varve.admin.createTopic({ name: shipments.name, partitions: 3 });
  const shipped = [];
  await varve.work(shipments, { group: "shipping" }, (job) => void shipped.push(job.value.orderId)).ready();

  // This row gets the first position, and commits last.
  await slow.query("BEGIN");
  await enqueue(slow, shipments, { orderId: "late" });
  const orderIds = Array.from({ length: 20 }, (_, at) => `order-${at}`);
  for (const orderId of orderIds) await placeOrder(db, orderId);
  await assert.rejects(placeOrder(db, "order-0"), /duplicate key/);
  await assert.rejects(placeOrder(db, 7), { name: "InvalidValueError" });

  const crashing = spawn(process.execPath, ["crashing-relay.js"], { stdio: "inherit" });
  t.after(() => crashing.kill("SIGKILL"));
  assert.deepEqual(await once(crashing, "exit"), [null, "SIGKILL"]);
  assert.equal(await rowCount(), orderIds.length);
  await until(() => shipped.length >= orderIds.length);

  const stop = new AbortController();
  const relays = Promise.all(relayClients.map((client) => relay(client, varve, stop.signal)));
  await until(async () => (await rowCount()) === 0);
  await slow.query("COMMIT");
  await until(async () => (await rowCount()) === 0);
  stop.abort();
  await relays;

  const stored = await Array.fromAsync(varve.consume(shipments.name, { from: "earliest", until: "end" }));
  assert.equal(stored.length, 2 * orderIds.length + 1);
  await until(async () => {
    const { partitions } = await varve.admin.queues.describe("shipping");
    return partitions.reduce((sum, { status }) => sum + (status?.startOffset ?? 0), 0) === stored.length;
  });
  assert.deepEqual(shipped.sort(), [...orderIds, "late"].sort());
});
