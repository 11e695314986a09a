// One PGlite and one cluster in memory, for all tests of this directory.

import { PGlite } from "@electric-sql/pglite";
import { startCluster } from "@varve/testing";
import { afterAll } from "vitest";

export const pool = new PGlite();
export const cluster = await startCluster({ brokers: 1 });
export const varve = await cluster.connect({ onWarning() {} });
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await pool.close();
});

export const read = (name: string) => Array.fromAsync(varve.consume(name, { from: "earliest", until: "end" }));
