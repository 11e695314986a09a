// What differs between the kinds of table: how records become rows.

import type { MaybePromise } from "../../base/async/maybe-promise.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { Rows } from "./rows.ts";

export interface RowSourceHost {
  readonly context: ClientContext;
  readonly rows: Pick<Rows<unknown>, "set" | "holds" | "firstFailure">;
  /** The end offset of each partition when the table began to open, or 0 if it had no records. */
  readonly ends: readonly number[];
  /** Aborts when the table closes or fails. */
  readonly signal: AbortSignal;
  fail(error: unknown): void;
}

export interface RowSource {
  /** Applies a committed record to the rows. An error ends the table. */
  apply(record: ConsumerRecord): MaybePromise<unknown>;
  /** Called once the table has first caught up with its topic. If this throws, opening the table fails. */
  opened(): void;
  /** Whether some records of the partition were read, but do not show in the rows yet. */
  holdsBack?(partition: number): boolean;
  /** Removes expired rows before a read. */
  expire?(): void;
  /** Replaces the error with which the table fails by one that is more helpful to the application. */
  explain?(error: unknown): unknown;
}

export type CreateRowSource = (host: RowSourceHost) => RowSource;

/**
 * The key of an internal option of `varve.table` that replaces how records become rows. `stateTable` uses it to
 * build a table from a pipeline's changelog.
 */
export const rowSourceOption: unique symbol = Symbol.for("varve.table.source");
