// What the module needs from a database. postgres/ implements it, so that only an application that imports that
// entry loads @varve/postgres.

import type { Varve } from "@varve/client";
import type { RunningWorker } from "./shutdown.ts";

/** The module's `database` option, from `postgres` of `@varve/nestjs/postgres`. Only the module calls its methods. */
export interface VarveDatabase {
  /** Creates Varve's tables unless they exist. */
  createTables(): Promise<void>;
  /** Starts the relay, if there is an outbox. */
  startRelay(varve: Varve): RunningWorker | undefined;
  /** Starts a sink with the options of `sink`. */
  startSink(varve: Varve, options: object, handler: (records: object, tx: unknown) => unknown): RunningWorker;
  /** Returns a handler's error, or an `OutageError` if the database is at fault. */
  classify(error: unknown): Promise<unknown>;
  /** Ends the pools. */
  close(): Promise<void>;
}
