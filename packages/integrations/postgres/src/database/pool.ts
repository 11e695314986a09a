// The shapes of a `pg` pool and of PGlite, so that the package needs the types of neither.

import { invalid } from "../base/options.ts";

// biome-ignore lint/suspicious/noExplicitAny: the object of a library whose types are not available
export type Foreign = any;

/** The listener for the errors of a connection that are reported in another way. */
export const ignore = (): void => {};

/** A connection or a transaction on which statements run. */
export interface Connection {
  query<Row = Foreign>(text: string, values?: Foreign[]): Promise<{ readonly rows: Row[] }>;
}

export interface PgPool {
  readonly totalCount: number;
  connect(): Promise<Connection>;
}

export interface Pglite extends Connection {
  readonly waitReady: Promise<void>;
  transaction<T>(body: (tx: Connection) => Promise<T>): Promise<T>;
}

/** A `Pool` of `pg`, or a `PGlite`. */
export type Pool = PgPool | Pglite;

/** The connection that a handler gets from this kind of pool: a `PoolClient`, or PGlite's transaction. */
export type ConnectionOf<P> = P extends { connect(): Promise<infer Client>; connect(callback: never): void }
  ? Client
  : Connection;

export function isPgPool(value: unknown): value is PgPool {
  return typeof (value as PgPool | undefined)?.connect === "function" && "totalCount" in (value as object);
}

export function isPglite(value: unknown): value is Pglite {
  return typeof (value as Pglite | undefined)?.transaction === "function" && "waitReady" in (value as object);
}

/** Returns `pool`, for a call that cannot run through an ORM. @throws {ClusterError} INVALID_CONFIG */
export function checkPool(call: string, pool: Pool): Pool {
  if (isPgPool(pool) || isPglite(pool)) return pool;
  throw invalid(call, "expected a Pool of pg, or a PGlite");
}
