// `postgres`, which builds the module's `database` option.

import type { EventEmitter } from "node:events";
import { Logger } from "@nestjs/common";
import { OutageError } from "@varve/client";
import { createTables, isOutage, type Outbox, type Pool, sink, sinkSql } from "@varve/postgres";
import { errorText } from "@varve/runtime";
import type { VarveDatabase } from "../database.ts";
import { invalid } from "../options.ts";

/**
 * How long a lost connection may stay checked out. Drizzle never returns one whose BEGIN has failed, and ten of them
 * would block a pool for good.
 */
const reclaimMs = 2_000;
/** How long a shutdown waits for connections to return. */
const poolEndMs = 5_000;

export interface PostgresOptions {
  /** A `Pool` of pg, or a `PGlite`. The module ends it last, when the application shuts down. */
  readonly pool: Pool;
  /** The ORM whose transactions the sinks get, such as a Drizzle database. Defaults to `pool`. */
  readonly client?: object | undefined;
  /** The schema of the tables of sinks and `once`. By default the connection's `search_path` decides. */
  readonly schema?: string | undefined;
  /** An outbox from `defineOutbox`. Every instance runs its relay, whatever `workers` says. */
  readonly outbox?: Outbox | undefined;
  /** The relay's own pool, so that busy handlers cannot starve it. The module ends it too. Defaults to `pool`. */
  readonly relayPool?: Pool | undefined;
}

/** The parts of a pg `Pool` and of a `PGlite` that the module manages. */
type LentConnection = { release(error: Error): void };
type ManagedPool =
  | (EventEmitter & { readonly ending: boolean; end(): Promise<void> })
  | { readonly closed: boolean; close(): Promise<void> };

/**
 * Connects the module to PostgreSQL. The module then creates Varve's tables, runs the relay and the sinks, and lets
 * every handler wait out an outage of the database without using attempts.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function postgres(options: PostgresOptions): VarveDatabase {
  const { pool, client = pool, schema, outbox, relayPool = pool, ...unknown } = options;
  for (const name of Object.keys(unknown))
    throw invalid(`postgres has no option ${name}; its options are pool, client, schema, outbox and relayPool`);
  const pools = [...new Set([pool, relayPool])].map(manage);
  const statements = [sinkSql({ schema }), ...(outbox === undefined ? [] : [outbox.sql])];
  const onError = ({ message }: Error) => new Logger("Varve").warn(message);
  return {
    async createTables() {
      for (const sql of statements) await createTables(pool, sql);
    },
    startRelay: (varve) => outbox?.relay(varve, relayPool, { onError }),
    startSink: (varve, given, handler) => sink(varve, client, { onError, ...given, schema } as never, handler),
    async classify(error) {
      if (error instanceof OutageError || !(await isOutage(client, error))) return error;
      return new OutageError("waiting for the database, or for SQL that fits its schema", { cause: error });
    },
    async close() {
      const ended = pools.map((each) => ("end" in each ? each.ending || each.end() : each.closed || each.close()));
      const late = Promise.withResolvers<"late">();
      const timer = setTimeout(late.resolve, poolEndMs, "late");
      const outcome = await Promise.race([Promise.all(ended), late.promise]).finally(() => clearTimeout(timer));
      if (outcome === "late") new Logger("Varve").warn("a database connection was never returned to its pool");
    },
  };
}

/** pg emits a lost connection as an `error` event, which ends the process unless it has a listener. */
function manage(given: Pool): ManagedPool {
  if (typeof given !== "object" || given === null || !("totalCount" in given || "waitReady" in given))
    throw invalid("pool and relayPool must each be a Pool of pg or a PGlite; pass an ORM as client");
  const pool = given as unknown as ManagedPool;
  if (!("end" in pool)) return pool;
  pool.on("error", (error) => new Logger("Varve").warn(`lost an idle database connection: ${errorText(error)}`));
  // A connection that is checked out emits the event itself. Its next statement fails, which reports the error.
  const timers = new WeakMap<object, NodeJS.Timeout>();
  function reclaimLater(this: LentConnection, error: Error): void {
    const reclaim = () => {
      this.release(error);
      this.release = () => {};
    };
    if (!timers.has(this)) timers.set(this, setTimeout(reclaim, reclaimMs).unref());
  }
  pool.on("acquire", (connection: EventEmitter) => connection.on("error", reclaimLater));
  pool.on("release", (_, connection: EventEmitter) => {
    connection.off("error", reclaimLater);
    clearTimeout(timers.get(connection));
  });
  return pool;
}
