// The two things a coordinator is built from: a state machine and the log that stores it.

import type { Failure } from "@varve/model";

/** A record of a compacted topic. A null value is a tombstone. */
export interface StoredRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
}

/** A record as a load reads it. */
export interface LoggedRecord extends StoredRecord {
  /** When the record was written, in Unix milliseconds. */
  readonly timestamp: number;
  /** About how much of the log is left, from the start of the record's batch. */
  readonly bytesLeft: number;
}

export interface StateMachine<State, Record> {
  initial(): State;
  /** Applies a record in place. Must reach the same state after compaction drops superseded records. */
  replay(state: State, record: Record): void;
  /** Whether a load skips this record, because the state's owner replays it later. */
  defers?(state: State, record: LoggedRecord): boolean;
  /** Turns the records of a decision into those that are applied and stored, if they differ. */
  translate?(state: State, records: readonly Record[]): readonly Record[];
  readonly encode: (record: Record) => StoredRecord;
  /**
   * Decodes a stored record.
   * @throws {ClusterError} if it is malformed or of an unknown type.
   */
  decode(stored: StoredRecord): Record;
}

export interface Decision<Record, Response> {
  readonly records: readonly Record[];
  readonly response: Response;
  /**
   * Whether the decision's records may be spread over several batches, which requires every prefix to be a valid
   * state. Otherwise they commit atomically.
   */
  readonly canSplit?: boolean;
}

/**
 * The log in which a coordinator stores its state: one partition during one leader epoch. Every operation fails
 * once the epoch has ended.
 */
export interface CoordinatorLog {
  /**
   * Waits until the whole log is committed, then yields it in chunks of whole batches.
   * @throws {ClusterError}
   */
  readAll(): AsyncIterable<Uint8Array>;
  readonly byteLength: number;
  /** Why an append could not commit now, for example because the ISR is too small. */
  readonly unwritable: Failure | undefined;
  /**
   * Appends in call order and calls `done` on commit. After a failure the batch may or may not be
   * in the log, and no later batch is appended.
   */
  append(batch: Uint8Array, done: (failure: Failure | undefined) => void): void;
}
