// Exactly once between PostgreSQL and Varve. See docs/postgres.md.

export type { BackgroundOptions } from "./base/background.ts";
export { createTables, isOutage, type TransactionOptions, transaction } from "./database/application-calls.ts";
export type { Connection, ConnectionOf, Pool } from "./database/pool.ts";
export { TransactionError } from "./database/sql-errors.ts";
export type { TransactionOf } from "./database/transaction-of.ts";
export { defineOutbox, type Outbox, type OutboxOptions } from "./outbox/outbox.ts";
export type { FailedRow, OutboxStatus } from "./outbox/status.ts";
export type { OutboxWriter } from "./outbox/writer.ts";
export { once } from "./sink/once.ts";
export { onceInStep } from "./sink/once-in-step.ts";
export type { Keyed, OnceOptions } from "./sink/once-key.ts";
export type { SinkHandler, SinkOptions } from "./sink/options.ts";
export { SinkError } from "./sink/position-checks.ts";
export { type RewindOptions, resumeSink, rewindSink, type SinkName } from "./sink/reposition.ts";
export { sink } from "./sink/sink.ts";
export { sinkSql } from "./sink/tables.ts";
