// Job queues that take their jobs in PostgreSQL transactions: Varve's outbox, pg-boss and BullMQ.

import type { QueueJob, Varve } from "@varve/client";
import { defineQueue } from "@varve/client";
import { defineOutbox } from "@varve/postgres";
import { createPostgresBackend, Queue, Worker } from "bullmq";
import type { Pool, PoolClient } from "pg";
import { PgBoss } from "pg-boss";
import type { JobData } from "./job-loads.ts";

export interface DatabaseQueue extends AsyncDisposable {
  /** Adds the jobs in one transaction, and resolves once it has committed. */
  add(jobs: readonly JobData[]): Promise<unknown>;
  /** Starts delivering jobs to one worker, in the queue's fastest way. */
  start(handle: (job: JobData) => void): Promise<void>;
  /** Whether the end of every job that was added is stored. */
  isFinished(count: number): Promise<boolean>;
}

/** @param name lower-case letters and digits. */
export type OpenDatabaseQueue = (name: string) => Promise<DatabaseQueue>;

const batchSize = 1_000;

export async function inTransaction(pool: Pool, body: (db: PoolClient) => Promise<unknown>): Promise<void> {
  const db = await pool.connect();
  try {
    await db.query("BEGIN");
    await body(db);
    await db.query("COMMIT");
  } finally {
    db.release();
  }
}

export function varveOutboxes(varve: Varve, pool: Pool): OpenDatabaseQueue {
  return async (name) => {
    const definition = defineQueue(name);
    const queue = varve.queue(definition);
    const outbox = defineOutbox({ name });
    await Promise.all([pool.query(outbox.sql), queue.ready()]);
    // The first relay creates the outbox's topic. Like the schemas of the peers, that is not timed.
    const first = outbox.relay(varve, pool);
    await first.ready();
    first.close();
    await first;
    const runs: (Promise<void> & { close(): void })[] = [];
    return {
      add: (jobs) =>
        inTransaction(pool, (db) => Promise.all(jobs.map((job) => outbox.in(db).add(definition, "job", job)))),
      async start(handle) {
        const job = (jobs: readonly QueueJob[]) => {
          for (const { data } of jobs) handle(data as JobData);
        };
        runs.push(outbox.relay(varve, pool), queue.workBatches({ job }, { batchSize, concurrency: 2 }));
      },
      isFinished: async (count) => (await queue.counts()).accepted === count,
      async [Symbol.asyncDispose]() {
        for (const run of runs) run.close();
        await Promise.all(runs);
      },
    };
  };
}

export function pgBossQueues(connectionString: string, pool: Pool): OpenDatabaseQueue {
  return async (name) => {
    const boss = await new PgBoss({ connectionString, schema: name, useListenNotify: true }).start();
    await boss.createQueue(name, { notify: true });
    const insert = (db: PoolClient, jobs: readonly JobData[]) =>
      boss.insert(
        name,
        jobs.map((data) => ({ data })),
        { db: { executeSql: (text, values) => db.query(text, values) } },
      );
    return {
      add: (jobs) => inTransaction(pool, (db) => insert(db, jobs)),
      async start(handle) {
        const options = { batchSize, localConcurrency: 2, burstWhenBatchFull: true, pollingIntervalSeconds: 0.5 };
        await boss.work<JobData>(name, { ...options, notifyPollingIntervalSeconds: 0.5 }, async (jobs) => {
          for (const { data } of jobs) handle(data);
        });
      },
      isFinished: async () =>
        (await pool.query(`SELECT FROM ${name}.job WHERE state < 'completed' LIMIT 1`)).rowCount === 0,
      [Symbol.asyncDispose]: () => boss.stop(),
    };
  };
}

/** BullMQ cannot join the application's transaction, and its worker takes one job at a time, 128 at once. */
export function bullMqQueues(connectionString: string): OpenDatabaseQueue {
  return async (name) => {
    const connection = { connectionString, schema: name, migrate: true };
    const queue = new Queue(name, { connection, defaultJobOptions: { removeOnComplete: true } }, createPostgresBackend);
    await queue.waitUntilReady();
    let worker: { close(): Promise<void> } | undefined;
    let completed = 0;
    return {
      add: (jobs) => queue.addBulk(jobs.map((data) => ({ name: "job", data }))),
      async start(handle) {
        const options = { connection, concurrency: 128 };
        worker = new Worker(name, async ({ data }) => handle(data), options, createPostgresBackend).on(
          "completed",
          () => {
            completed += 1;
          },
        );
      },
      isFinished: async (count) => completed === count,
      async [Symbol.asyncDispose]() {
        await worker?.close();
        await queue.close();
      },
    };
  };
}
