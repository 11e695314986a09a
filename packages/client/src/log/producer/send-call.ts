// One `send` or `post` that may have to wait in its topic's line.

import type { OutgoingRecord } from "./outgoing-record.ts";

export class SendCall {
  /** The call's place in its topic's call order. */
  readonly position: number;
  /** The producer's flush counter at the call, which decides which flushes wait for it. */
  readonly generation: number;
  /** When the call was made, and when it times out, on the monotonic clock. */
  readonly sinceMs: number;
  readonly deadlineMs: number;
  /** The call's records. Undefined while an async step, such as a schema, prepares them. */
  records: readonly OutgoingRecord[] | undefined;
  /** The records' approximate size while they are being prepared. Undefined if a schema or codec hides it. */
  expectedBytes: number | undefined;
  /** Names the async step, for the error of a timeout. */
  step = "the schema or codec";
  /** Gets the error of a call that fails before it has records. Otherwise each record's callback gets it. */
  failed: ((error: unknown) => void) | undefined;
  /**
   * Whether the call has its place in the buffer: it is a `post`, or the buffer had space for it. Its records then
   * count as buffered while they wait, and never wait for space. Any other call counts towards `waitingSendsMax`.
   */
  isBuffered = false;
  /** What the call adds to the buffer's usage until its records have partitions. */
  chargedBytes = 0;
  /** In how many places the call waits: 1 until its records have partitions, and then 1 for each waiting record. */
  waits = 0;

  constructor(position: number, generation: number, sinceMs: number, deadlineMs: number) {
    this.position = position;
    this.generation = generation;
    this.sinceMs = sinceMs;
    this.deadlineMs = deadlineMs;
  }
}
