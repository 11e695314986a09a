// What `Database` needs of a library: transactions, with a guarded handle for the application's handler.

import type { Guard } from "./guard.ts";
import type { Foreign } from "./pool.ts";

/** One open transaction. */
export interface Session {
  /** The object that the application's handler gets. */
  readonly handle: Foreign;
  /** Runs one of Varve's own statements, past the guard. Only pg and PGlite take any values and columns. */
  run<Row>(text: string, values: readonly unknown[]): PromiseLike<readonly Row[]>;
}

export interface TransactionPlan {
  /** The statements that follow BEGIN. */
  readonly opening: readonly string[];
  /** Abandons the request. It then rolls back, unless its COMMIT has been sent. */
  readonly signal: AbortSignal;
  /** Called once the request has its connection. */
  noteConnected(): void;
  /** The statements that precede COMMIT. */
  readonly closing: readonly string[];
  readonly guard: Guard;
  /** Whether to leave one of the pool's connections to others, since the handler may ask the pool for a second. */
  readonly leavesSpare: boolean;
}

export interface Driver {
  /** Runs `body` in a transaction, and commits when it resolves. The connection is back in its pool afterwards. */
  transact<T>(plan: TransactionPlan, body: (session: Session) => Promise<T>): Promise<T>;
  /** Runs a statement without values in one round trip. */
  runAlone?<Row>(plan: TransactionPlan, text: string): Promise<readonly Row[]>;
}
