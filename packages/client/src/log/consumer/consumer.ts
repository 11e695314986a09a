// The public API of a consumer without a group. The work is done in partition-reader.ts.

import { ClusterError, type LogPlaceInput, type Offset } from "@varve/model";
import { untilAborted } from "@varve/runtime";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { findPartition } from "./assignments.ts";
import type { ConsumedBatch } from "./consumed-batch.ts";
import type { Assignment, ConsumerOptions } from "./consumer-options.ts";
import { PartitionReader } from "./partition-reader.ts";
import { resolveSeek } from "./places.ts";
import type { PartitionPosition } from "./position.ts";
import { BatchStream, RecordStream } from "./record-stream.ts";

/** Reads partitions without a group. It commits no offsets. */
export class Consumer implements AsyncIterable<ConsumerRecord>, AsyncDisposable {
  readonly #context: ClientContext;
  readonly #reader: PartitionReader;

  /**
   * Creates a consumer and starts reading. Applications call `varve.consume` instead.
   * @throws {ClusterError} INVALID_CONFIG.
   */
  constructor(
    context: ClientContext,
    what: string | readonly string[] | readonly Assignment[],
    options: ConsumerOptions,
    onClosed: (consumer: Consumer) => void,
  ) {
    this.#context = context;
    this.#reader = new PartitionReader(context, typeof what === "string" ? [what] : what, options, () =>
      onClosed(this),
    );
  }

  /**
   * Resolves when all start offsets are known. With "latest", every record produced after that is
   * read.
   */
  ready(options: CallOptions = {}): Promise<void> {
    return untilAborted(this.#reader.started, options.signal);
  }

  /**
   * Iterates over records. Leaving the loop closes the consumer. While it runs, a second loop or
   * `take` fails with INVALID_REQUEST.
   */
  [Symbol.asyncIterator](): AsyncIterableIterator<ConsumerRecord, undefined> {
    return new RecordStream(this.#reader);
  }

  /**
   * Iterates over batches, which is faster. The rules of the record iterator apply. A
   * batch that covers only markers or aborted records is empty.
   */
  batches(): AsyncIterableIterator<ConsumedBatch, undefined> {
    return new BatchStream(this.#reader);
  }

  /**
   * Marks the previous batch as consumed and returns the next, or undefined at the end.
   * @throws the consumer's error; the signal's reason, in which case no batch is lost.
   */
  take(options: CallOptions = {}): Promise<ConsumedBatch | undefined> {
    return this.#reader.take(undefined, options.signal);
  }

  /**
   * For bulk copies: from now on, a batch and its records are valid only until the next batch is requested.
   * @internal
   */
  reuseBuffers(): void {
    this.#reader.reuseBuffers();
  }

  /** The partitions that this consumer reads. */
  get assignment(): readonly TopicPartition[] {
    return this.#reader.positions.map(({ topic, partition }) => ({ topic, partition }));
  }

  /**
   * The offset of the first unconsumed record.
   * @param partition a number suffices if the consumer reads one topic.
   * @throws {ClusterError} INVALID_REQUEST if the partition is not assigned, or its start offset is
   * not known yet; await `ready` first.
   */
  position(partition: number | TopicPartition): Offset {
    const { hasStarted, name, next } = this.#position(partition);
    if (!hasStarted)
      throw new ClusterError("INVALID_REQUEST", `${name}: the start offset is not known yet; await ready()`);
    return next;
  }

  /** Offsets between the position and the readable end of the log. Undefined before the first fetch response. */
  lag(partition: number | TopicPartition): number | undefined {
    const { readableEnd, next } = this.#position(partition);
    return readableEnd === undefined ? undefined : Math.max(0, readableEnd - next);
  }

  /** Stops delivering these partitions after the current batch. Without arguments, pauses all. */
  pause(...partitions: readonly (number | TopicPartition)[]): void {
    for (const position of this.#named(partitions)) this.#reader.pause(position);
  }

  /** Undoes `pause`. Without arguments, resumes all partitions. */
  resume(...partitions: readonly (number | TopicPartition)[]): void {
    for (const position of this.#named(partitions)) this.#reader.resume(position);
  }

  /**
   * Moves the partition's position. Resolves when the target offset is known.
   * @param options the signal aborts the wait, not the seek.
   */
  async seek(
    partition: number | TopicPartition,
    place: LogPlaceInput | number,
    options: CallOptions = {},
  ): Promise<void> {
    const arrived = this.#reader.seek(this.#position(partition), resolveSeek(this.#context, place));
    await untilAborted(arrived, options.signal);
  }

  /** Stops fetching, and ends any loop or pending `take`. */
  close(): void {
    this.#reader.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }

  #named(partitions: readonly (number | TopicPartition)[]): readonly PartitionPosition[] {
    return partitions.length === 0 ? this.#reader.positions : partitions.map((partition) => this.#position(partition));
  }

  #position(partition: number | TopicPartition): PartitionPosition {
    return findPartition(this.#reader.positions, partition);
  }
}
