// The outbox that an application defines once, and shares between its modules.

import type { GroupRun, Varve } from "@varve/client";
import type { BackgroundOptions } from "../base/background.ts";
import { checkNames, checkWhole, invalid } from "../base/options.ts";
import { Database } from "../database/database.ts";
import { checkPool, type Pool } from "../database/pool.ts";
import { LocalRelays } from "./local-relays.ts";
import { startRelay } from "./relay.ts";
import {
  discardTopic,
  type FailedRow,
  type OutboxStatus,
  readFailed,
  readStatus,
  releaseFailed,
  resume,
} from "./status.ts";
import { outboxSql, outboxTables } from "./tables.ts";
import { type OutboxWriter, writerOf } from "./writer.ts";

export interface OutboxOptions {
  /** Names the tables, `varve_NAME_*`, and the topic `outbox.NAME`: 1 to 40 lower-case letters, digits or underscores. */
  readonly name: string;
  /** The schema of the tables. By default the connection's `search_path` decides. */
  readonly schema?: string | undefined;
  /** The size of key, value and headers above which a record is rejected in its transaction. Default 1,048,000. */
  readonly recordBytesMax?: number | undefined;
  /**
   * How long sent rows are kept, to be sent again if a mirror's promotion or a restore loses their records.
   * Default 600,000.
   */
  readonly keepSentMs?: number | undefined;
}

/** Sends records and jobs exactly if the database transaction that added them commits. */
export interface Outbox {
  /** One statement that creates the tables unless they exist. Put it into a migration, or run it at each start. */
  readonly sql: string;
  /**
   * Returns the writer for a transaction of pg, postgres, Prisma, Drizzle, Kysely, Knex, TypeORM or PGlite.
   * @throws {ClusterError} INVALID_CONFIG if `db` is a pool, or a client outside a transaction. So do the
   * writer's methods, once the transaction has ended.
   */
  in(db: object): OutboxWriter;
  /**
   * Starts a relay, which sends the outbox's committed rows to their topics. Start one in every instance; one of
   * them is active. It waits out every failure, and resolves after `close()`, or once the client or the pool is
   * closed.
   */
  relay(varve: Varve, pool: Pool, options?: BackgroundOptions): GroupRun;
  /** Returns the number and age of the rows that wait to be sent, and any problem that holds them back. */
  status(pool: Pool): Promise<OutboxStatus>;
  /** Lists the oldest 1,000 rows that are set aside because the cluster has rejected them. */
  failed(pool: Pool): Promise<FailedRow[]>;
  /**
   * Sends rows again that the cluster has rejected, ahead of the later rows of their keys. Resolves with their
   * number.
   */
  retry(pool: Pool, ids: readonly string[] | "all"): Promise<number>;
  /**
   * Deletes rows that the cluster has rejected, so that the later rows of their keys are sent. With `{ topic }` it
   * deletes all unsent rows of that topic, such as one that will never exist. Resolves with their number.
   */
  discard(pool: Pool, rows: readonly string[] | "all" | { readonly topic: string }): Promise<number>;
  /** Resumes sending after the outbox has stopped because the database or the cluster has lost data. */
  resume(pool: Pool): Promise<void>;
}

/**
 * Defines an outbox. It needs no connection.
 *
 * ```ts
 * const outbox = defineOutbox({ name: "shop" });
 * await outbox.in(tx).send(orders, { key: order.customer, value: order });
 * ```
 * @throws {ClusterError} INVALID_CONFIG
 */
export function defineOutbox(options: OutboxOptions): Outbox {
  checkNames("defineOutbox", options, ["name", "schema", "recordBytesMax", "keepSentMs"]);
  const { name, schema, recordBytesMax = 1_048_000, keepSentMs = 600_000 } = options;
  if (typeof name !== "string" || !/^[a-z\d_]{1,40}$/.test(name))
    throw invalid("defineOutbox", "name must be 1 to 40 lower-case letters, digits or underscores");
  const label = `outbox ${name}`;
  checkWhole(label, "recordBytesMax", recordBytesMax, 1, 8_000_000);
  checkWhole(label, "keepSentMs", keepSentMs, 0, 366 * 86_400_000);
  const tables = outboxTables(name, schema);
  const settings = { name, label, tables, recordBytesMax, keepSentMs, local: new LocalRelays() };
  const databaseOf = (pool: Pool) => new Database(label, checkPool(label, pool));
  const release = (action: "retry" | "discard") => async (pool: Pool, ids: readonly string[] | "all") => {
    if (ids !== "all" && !Array.isArray(ids)) throw invalid(label, `${action} takes a list of row ids, or "all"`);
    return releaseFailed(databaseOf(pool), tables, action, ids);
  };
  return {
    sql: outboxSql(tables),
    in: (db) => writerOf(settings, db),
    relay: (varve, pool, relayOptions = {}) => startRelay(settings, varve, checkPool(label, pool), relayOptions),
    status: async (pool) => readStatus(databaseOf(pool), tables),
    failed: async (pool) => readFailed(databaseOf(pool), tables),
    retry: release("retry"),
    discard: async (pool, rows) =>
      typeof rows === "object" && "topic" in rows
        ? discardTopic(databaseOf(pool), tables, rows.topic)
        : release("discard")(pool, rows),
    resume: async (pool) => resume(databaseOf(pool), tables),
  };
}
