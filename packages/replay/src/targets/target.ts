// The contract between the replay loop and its targets. The loop adds records to a sink, seals
// them into a step, saves the step in the checkpoint, and only then has the sink write it.

import type { ConsumerRecord } from "@varve/client";
import type { RecordReader } from "@varve/record";
import { ReplayError } from "../error.ts";
import type { PartitionRange, TopicRange } from "../range.ts";

/** How often a replay's target gets each record, also if the replay is interrupted and resumed. */
export type Guarantee = "exactly once" | "at least once";

/** A group of records that is saved in a checkpoint, and then written to the target. */
export interface Step<State = unknown> {
  /** What the target needs to finish writing these records in another process. It is stored as JSON. */
  readonly state: State;
  readonly chunks: readonly Uint8Array[];
  /** The CRC-32C of each buffer of these checkpointed records, if the sink knows them. */
  readonly checksums?: readonly number[] | undefined;
  /** Whether the chunks omit records, which a resumed run has to read from the source again. */
  readonly needsSource?: boolean;
  /** A form of this step with `needsSource`, which the checkpoint may hold in its place. */
  readonly reduced?: Step<State> | undefined;
}

export interface TargetPlan {
  readonly guarantee: Guarantee;
  readonly notes: readonly string[];
  readonly isCompacted?: boolean;
  /** Why the target may not hold what the caller expects after a successful run. */
  readonly warnings?: readonly string[];
}

/** How a target that has no buffer gets several records at once. */
export interface ConcurrentDelivery {
  /** The most calls of `Sink.add` at a time. */
  readonly concurrency: number;
  /** How many records with a {@link RecordRejection} the replay may set aside, over all its runs. */
  readonly skipRejected: number;
}

export interface Target<State = unknown> {
  /** Names the target in messages. It holds no secrets. */
  readonly label: string;
  /** Identifies the target, as part of the replay's id. */
  readonly identity: string;
  /** Whether the target's topic or file has been deleted since the checkpoint `saved`. */
  isGone?(saved: Step<State>): Promise<boolean>;
  /** Whether another replay's checkpoint is for a topic too, or for a URL with this target's origin and path. */
  isLike?(saved: Step<State>): boolean;
  /**
   * Checks that the replay's target still has what was written before `step`.
   * @returns the state with which to resume writing that step, and notes for the plan.
   * @throws {ReplayError} "stale" if the target has lost some of the earlier records.
   */
  checkWritten?(step: Step<State>, isFinished: boolean): Promise<{ state: State; notes: readonly string[] }>;
  /** Checks the target without changing it. */
  plan(source: TopicRange, saved: Step<State> | undefined): Promise<TargetPlan>;
  /** Prepares the target for writing. On a resume, it first completes the write that the checkpoint has saved. */
  open(source: TopicRange, saved: Step<State> | undefined): Promise<Sink<State>>;
}

export interface Sink<State = unknown> {
  /**
   * Buffers or delivers a record, possibly during a `write`. If it throws, the record was not taken.
   * @param root for a job in a flow, the flow's first record, whose partition in the target it shares.
   */
  add(record: ConsumerRecord, root?: ConsumerRecord): Promise<void> | void;
  /** Called for each record that the filter leaves out. */
  noteFiltered?(record: ConsumerRecord): void;
  /** Warnings that the records copied so far may act differently in the target than in the source. */
  readonly warnings?: ReadonlySet<string>;
  /**
   * Called once the replay has written its whole range.
   * @returns the warnings that depend on the source's records after that range.
   */
  finalWarnings?(range: TopicRange): Promise<readonly string[]>;
  /**
   * Adds a reader's current record without decoding it. A sink with this method keeps no view of any record that
   * it is given.
   * @returns false if the record needs `add`.
   */
  addEncoded?(partition: number, record: RecordReader): boolean;
  /**
   * Stores the records of a flow (a tree of dependent jobs) at consecutive offsets, in one batch.
   * @returns false if they do not fit. The sink has then taken none.
   */
  addTogether?(records: readonly ConsumerRecord[]): boolean;
  readonly concurrent?: ConcurrentDelivery | undefined;
  /** Whether records of one key from several source partitions end up in one target partition. */
  readonly repartitions?: boolean;
  /** Whether the sink's buffer is full, so that `seal` must be called before the next `add`. */
  readonly isFull: boolean;
  /**
   * Turns the buffered records into a step. It may be called while the previous one is being written.
   * @param remaining the source offsets after these records. Without it, the step has no reduced form.
   */
  seal(remaining?: readonly PartitionRange[]): Step<State>;
  /** Writes a checkpointed group of records to the target. Once this has succeeded, its buffers may be reused. */
  write?(step: Step<State>): Promise<void>;
  close?(): Promise<void>;
}

/** A URL's response that may be about one record only, so that the next record can succeed. */
export class RecordRejection extends Error {
  readonly status: number;

  constructor(message: string, status: number) {
    super(message);
    this.status = status;
  }
}

export function rejected({ topic, partition, offset }: ConsumerRecord, why: string, cause?: unknown): ReplayError {
  return new ReplayError("rejected", `stopped at offset ${offset} of ${topic}-${partition}: ${why}`, { cause });
}
