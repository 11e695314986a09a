// The public types of tables. See docs/reference/tables.md.

import type { CallOptions } from "../../base/options/call-options.ts";
import type { Receipt } from "../../base/receipt.ts";
import type { InvalidRecordOptions, OutputOf } from "../typed/inference.ts";
import type { Topic } from "../typed/topic.ts";

/** The type of a table's values: the output of the topic's schema, or a string for an untyped topic. */
export type RowOf<T> = T extends Topic ? OutputOf<T> : string;

/** The options of `varve.table`. The signal ends the wait for the table to catch up. */
export interface TableOptions extends CallOptions, InvalidRecordOptions {
  /**
   * What fails when a key's latest record is invalid: the whole table (the default), or only reads
   * of that key, until it is written again. Cannot be combined with `onInvalid`.
   */
  readonly invalidRows?: "fail-table" | "fail-key" | undefined;
  /** Deep-freezes the plain objects and arrays of each row, since all reads share them. Default false. */
  readonly freeze?: boolean | undefined;
  /** The partition to which the topic's writers send a key. Default: murmur2, as in this SDK. */
  readonly partitioner?: ((key: string, partitionCount: number) => number) | undefined;
  /**
   * Called while the table opens, in place of a warning, for each stored value that compaction may never remove:
   * one outside its key's partition, or one that a write to another partition has replaced.
   */
  readonly onMisplaced?: ((row: { readonly key: string; readonly partition: number }) => void) | undefined;
}

export interface TableChange<Value> {
  readonly key: string;
  /** The key's new value, or undefined if the key was deleted. */
  readonly value: Value | undefined;
  /** The key's value before the change, or undefined if it had none. */
  readonly previous: Value | undefined;
}

/**
 * A live, in-memory view of the latest value for each key. Once the table is closed or has failed,
 * every read throws rather than return a stale value.
 */
export interface Table<Value> extends Iterable<[key: string, value: Value]>, AsyncDisposable {
  readonly size: number;
  /** Settles when the table has stopped following its topic. Rejects with its failure. */
  readonly closed: Promise<void>;
  get(key: string): Value | undefined;
  has(key: string): boolean;
  /**
   * Calls `listener` after each change from now on, or each change of `key`. An error that it throws ends the table.
   * @returns a function that stops the calls.
   */
  watch(listener: (change: TableChange<Value>) => void, options?: { readonly key?: string | undefined }): () => void;
  /** Resolves when the table has every write that was acked or committed before the call. */
  caughtUp(options?: CallOptions): Promise<void>;
  /** Resolves when the table has this write, or one that has replaced it. */
  seen(write: Pick<Receipt, "topic" | "partition" | "offset">, options?: CallOptions): Promise<void>;
  /** Stops following the topic. Later reads throw. */
  close(): void;
}
