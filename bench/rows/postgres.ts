// @varve/postgres on one broker and one PostgreSQL server, both with fsync.

import { setTimeout as sleep } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { connect, type Varve } from "@varve/client";
import { defineOutbox, sink, sinkSql } from "@varve/postgres";
import pg from "pg";
import { PostgresServer } from "../../test/support/processes/postgres.ts";
import { settled, spawnBroker } from "../broker-process.ts";
import {
  bullMqQueues,
  type DatabaseQueue,
  inTransaction,
  type OpenDatabaseQueue,
  pgBossQueues,
  varveOutboxes,
} from "../delivery/postgres-queues.ts";
import type { Measure } from "../figures.ts";
import { interleaved, type Row, type Samples, shown } from "../row.ts";

interface Stage {
  readonly varve: Varve;
  readonly pool: pg.Pool;
  readonly url: string;
  readonly isQuick: boolean;
  /** Shrinks a count for a smoke test. */
  sized(count: number): number;
  /** A name for a topic, a table or a schema, which has not been used. */
  freshName(): string;
}

const text = "job ".repeat(50);
const perBatch = 1_000;
const range = (count: number) => Array.from({ length: count }, (_, at) => at);

function postgresRow(
  row: Pick<Row, "name" | "about" | "pairs"> & { readonly measures: Record<string, Measure> },
  pair: (stage: Stage, at: number) => Promise<Samples>,
): Row {
  return {
    ...row,
    longSeconds: 3,
    async open({ directory, isQuick }) {
      await using resources = new AsyncDisposableStack();
      const { url } = resources.use(await PostgresServer.start({ hasFsync: true }));
      const broker = resources.adopt(await spawnBroker({ directory }), async (one) => void (await one.end("SIGTERM")));
      const varve = resources.use(await connect(broker.address));
      const pool = resources.adopt(new pg.Pool({ connectionString: url }), (one) => one.end());
      await settled(broker.pid);
      let names = 0;
      const sized = (count: number) => (isQuick ? perBatch : count);
      const stage: Stage = { varve, pool, url, isQuick, sized, freshName: () => `t${names++}` };
      const owned = resources.move();
      return { pair: (at) => pair(stage, at), close: () => owned.disposeAsync() };
    },
  };
}

/** A row that runs one load on the three queues. */
function queueRow(
  row: Pick<Row, "name" | "about">,
  measure: Measure,
  load: (queue: DatabaseQueue, sized: Stage["sized"]) => Promise<number>,
): Row {
  const measures = { "pg-boss": measure, BullMQ: measure };
  return postgresRow({ ...row, pairs: 3, measures }, async ({ varve, pool, url, sized, freshName }, at) => {
    const on = (open: OpenDatabaseQueue) => async () => {
      await using queue = await open(freshName());
      return await load(queue, sized);
    };
    const sides = [on(varveOutboxes(varve, pool)), on(pgBossQueues(url, pool)), on(bullMqQueues(url))] as const;
    const [value, boss, bull] = await interleaved(at, sides);
    return { "pg-boss": { value, floor: boss }, BullMQ: { value, floor: bull } };
  });
}

/** @returns jobs per second. */
async function drainRate(queue: DatabaseQueue, sized: Stage["sized"]): Promise<number> {
  const count = sized(20_000);
  for (const _ of range(count / perBatch)) await queue.add(range(perBatch).map(() => ({ addedMs: 0, text })));
  const handled = Promise.withResolvers<void>();
  let left = count;
  const startMs = performance.now();
  await queue.start(() => --left === 0 && handled.resolve());
  await handled.promise;
  while (!(await queue.isFinished(count))) await sleep(5);
  return count / ((performance.now() - startMs) / 1_000);
}

/** The first jobs of a latency row, 5 ms apart, open connections and compile code. They are not timed. */
const untimed = 400;

/** Adds `timed` jobs, `gapMs` apart. @returns the p99 from a job's commit to its handler. */
async function p99WaitMs(queue: DatabaseQueue, timed: number, gapMs: number): Promise<number> {
  const count = untimed + timed;
  const [committedMs, handledMs] = [new Map<number, number>(), new Map<number, number>()];
  await queue.start(({ addedMs }) => handledMs.set(addedMs, performance.now()));
  const startMs = performance.now();
  const dueTimes = range(count).map(
    (job) => Math.ceil(startMs) + 5 * job + (gapMs - 5) * Math.max(0, job + 1 - untimed),
  );
  const adds: Promise<unknown>[] = [];
  for (const addedMs of dueTimes) {
    await sleep(Math.max(0, addedMs - performance.now()));
    adds.push(queue.add([{ addedMs, text }]).then(() => committedMs.set(addedMs, performance.now())));
  }
  await Promise.all(adds);
  while (handledMs.size < count) await sleep(20);
  const waits = dueTimes.slice(untimed).map((job) => handledMs.get(job)! - committedMs.get(job)!);
  return waits.sort((one, other) => one - other)[Math.floor(0.99 * waits.length)]!;
}

const drain = queueRow(
  {
    name: "postgres-drain",
    about: "one worker finishes 20,000 jobs of 200 bytes that were added in transactions; against pg-boss and BullMQ",
  },
  { unit: "jobs/s", goal: { kind: "ratio at least", ratio: 2 } },
  drainRate,
);

const latency = queueRow(
  {
    name: "postgres-latency",
    about: "from a job's commit to its handler, at 200 jobs/s; against pg-boss and BullMQ, both with NOTIFY",
  },
  { unit: "ms, p99", goal: { kind: "ratio at most", ratio: 1 } },
  (queue, sized) => p99WaitMs(queue, sized(untimed + 1_000) - untimed, 5),
);

const idleLatency = postgresRow(
  {
    name: "postgres-latency-idle",
    about: "from a job's commit to its handler, the slowest of 30 jobs at one a second; against pg-boss with NOTIFY",
    pairs: 3,
    measures: { "pg-boss": { unit: "ms, p99", goal: { kind: "ratio at most", ratio: 2 } } },
  },
  async ({ varve, pool, url, isQuick, freshName }, at) => {
    const on = (open: OpenDatabaseQueue) => async () => {
      await using queue = await open(freshName());
      return await p99WaitMs(queue, isQuick ? 2 : 30, 1_000);
    };
    const [value, floor] = await interleaved(at, [
      on(varveOutboxes(varve, pool)),
      on(pgBossQueues(url, pool)),
    ] as const);
    return { "pg-boss": { value, floor } };
  },
);

const sinking = postgresRow(
  {
    name: "postgres-sink",
    about: "a sink inserts 300,000 records of 200 bytes; against a loop that commits the same batches from memory",
    pairs: 3,
    measures: { rows: { unit: "rows/s", goal: { kind: "ratio at least", ratio: 0.8 } } },
  },
  async ({ varve, pool, sized, freshName }, at) => {
    const count = sized(300_000);
    const batches = range(count / perBatch).map((batch) => range(perBatch).map((n) => String(batch * perBatch + n)));
    const timed = async (fill: (name: string, sql: string) => Promise<() => Promise<unknown>>) => {
      const name = freshName();
      await pool.query(`${sinkSql()} CREATE TABLE ${name} (id bigint PRIMARY KEY, value text)`);
      const run = await fill(name, `INSERT INTO ${name} SELECT * FROM unnest($1::bigint[], $2::text[])`);
      const startMs = performance.now();
      await run();
      return count / ((performance.now() - startMs) / 1_000);
    };
    const viaSink = async (name: string, sql: string) => {
      await varve.admin.createTopic({ name });
      for (const keys of batches)
        await varve.send(
          name,
          keys.map((key) => ({ key, value: text })),
        );
      let left = count;
      return () => {
        const run = sink(varve, pool, { id: name, topics: name }, async (records, db) => {
          await db.query(sql, [records.map((record) => record.keyText()), records.map((record) => record.text())]);
          left -= records.length;
          if (left === 0) run.close();
        });
        return run;
      };
    };
    const viaLoop = async (_: string, sql: string) => async () => {
      for (const keys of batches) await inTransaction(pool, (db) => db.query(sql, [keys, keys.map(() => text)]));
    };
    const [value, floor] = await interleaved(at, [() => timed(viaSink), () => timed(viaLoop)] as const);
    return { rows: { value, floor } };
  },
);

const backlog = postgresRow(
  {
    name: "postgres-backlog",
    about: "a relay drains a million rows of 200 bytes; its process's live memory in the last third against the first",
    pairs: 1,
    measures: {
      memory: { unit: "MB", goal: { kind: "ratio at most", ratio: 1.2 } },
      rate: { unit: "rows/s", goal: shown },
    },
  },
  async ({ varve, pool, sized, freshName }) => {
    const [name, count] = [freshName(), sized(1_000_000)];
    const outbox = defineOutbox({ name });
    await Promise.all([pool.query(outbox.sql), varve.admin.createTopic({ name, partitions: 6 })]);
    const records = range(perBatch).map((key) => ({ key: String(key), value: text }));
    for (const _ of range(count / perBatch)) await inTransaction(pool, (db) => outbox.in(db).send(name, records));
    setFlagsFromString("--expose-gc");
    const collect = runInNewContext("gc") as () => void;
    const megabytes: number[] = [];
    const startMs = performance.now();
    const relay = outbox.relay(varve, pool);
    const hasRows = async () =>
      (await pool.query(`SELECT max(position) FROM varve_${name}_outbox`)).rows[0].max !== null;
    do {
      await sleep(1_000);
      collect();
      const { heapUsed, arrayBuffers } = process.memoryUsage();
      megabytes.push((heapUsed + arrayBuffers) / 1e6);
    } while (await hasRows());
    const rate = count / ((performance.now() - startMs) / 1_000);
    relay.close();
    await relay;
    const third = Math.ceil(megabytes.length / 3);
    return {
      memory: { value: Math.max(...megabytes.slice(-third)), floor: Math.max(...megabytes.slice(0, third)) },
      rate: { value: rate },
    };
  },
);

export const postgresRows: readonly Row[] = [drain, latency, idleLatency, sinking, backlog];
