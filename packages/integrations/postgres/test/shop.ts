// A shop for one test: its own schema, outbox and topic, and a sink that copies orders into a second table.

import { topic, type Varve } from "@varve/client";
import { type Connection, defineOutbox, type Pool, sink, sinkSql } from "@varve/postgres";
import { expect, onTestFinished } from "vitest";
import { z } from "zod";
import { Database } from "../src/database/database.ts";

/** The time limits of a poll and of a test, which only catch hangs. */
export const patiently = { timeout: 120_000, interval: 25 };
export const timeout = 300_000;

export type Shop = Awaited<ReturnType<typeof openShop>>;

let shops = 0;

export async function openShop(varve: Varve, pool: Pool, options: { keepSentMs?: number; partitions?: number } = {}) {
  const name = `shop_${++shops}`;
  const schema = `Shop ${shops}`;
  const copies = `"${schema}".copies`;
  const database = new Database("the test", pool);
  const query = <Row>(text: string, ...values: unknown[]) => database.query<Row>(text, values);
  const outbox = defineOutbox({ name, schema, keepSentMs: options.keepSentMs });
  const orders = topic(`${name}.orders`, z.object({ n: z.number() }));
  await query(`CREATE SCHEMA "${schema}"`);
  await query(`CREATE TABLE ${copies} (arrival serial, n integer)`);
  for (const sql of [outbox.sql, sinkSql({ schema })]) await query(sql);
  await varve.admin.createTopic({ name: orders, partitions: options.partitions ?? 1 });
  const errors: string[] = [];
  const onError = (error: Error) => void errors.push(error.message);
  const closedAtEnd = <Run extends Promise<void> & { close(): void }>(run: Run) => {
    const settled = run.catch(() => {});
    onTestFinished(() => {
      run.close();
      return settled;
    });
    return run;
  };
  const copy = async (records: readonly { value: { n: number } }[], db: Connection) => {
    await db.query(`INSERT INTO ${copies} (n) SELECT unnest($1::integer[])`, [records.map(({ value }) => value.n)]);
  };
  const sinkName = { id: `${name}.copier`, topics: orders, schema };
  const copied = async () => (await query<{ n: number }>(`SELECT n FROM ${copies} ORDER BY arrival`)).map(({ n }) => n);
  return {
    name,
    schema,
    copies,
    outbox,
    orders,
    sinkName,
    errors,
    query,
    copy,
    copied,
    transaction: database.transaction.bind(database),
    /** Commits one order for each number. */
    order: (numbers: readonly number[], key: string | null = "ada") =>
      database.transaction((db) =>
        outbox.in(db).send(
          orders,
          numbers.map((n) => ({ key, value: { n } })),
        ),
      ),
    /** Writes orders to the topic itself. */
    produce: (numbers: readonly number[], to = varve) =>
      to.send(
        orders,
        numbers.map((n) => ({ key: "ada", value: { n } })),
      ),
    /** The numbers in the topic. */
    stored: async (from = varve) =>
      (await Array.fromAsync(from.consume(orders, { from: "earliest", until: "end" }))).map(({ value }) => value.n),
    relay: (to = varve, on = pool) => closedAtEnd(outbox.relay(to, on, { onError })),
    sink: (given: object = {}, handler = copy, from = varve, on = pool) =>
      closedAtEnd(sink(from, on, { ...sinkName, onError, ...given }, handler)),
    untilSent: () => expect.poll(() => outbox.status(pool), patiently).toMatchObject({ backlog: 0 }),
    untilCopied: (numbers: readonly number[]) => expect.poll(copied, patiently).toEqual(numbers),
    untilError: (pattern: RegExp) => expect.poll(() => errors.join("\n"), patiently).toMatch(pattern),
  };
}

export function range(from: number, below: number): number[] {
  return Array.from({ length: below - from }, (_, at) => from + at);
}

export async function stop(run: Promise<void> & { close(): void }): Promise<void> {
  run.close();
  await run;
}
