// What the waiting lines of a producer's topics share: the buffer, the limit on waiting calls, and the timer.

import { ClusterError } from "@varve/model";
import { type Clock, untilAborted } from "@varve/runtime";
import { DeliveryError } from "../../base/errors/errors.ts";
import type { MetadataCache } from "../../connection/metadata/metadata-cache.ts";
import type { BatchQueue } from "./batch-queue.ts";
import type { FlushTracker } from "./flush-tracker.ts";
import type { ListCheckOptions } from "./list-checks.ts";
import type { OutgoingRecord } from "./outgoing-record.ts";
import type { PartitionedTopic } from "./partitioned-topic.ts";
import { SendCall } from "./send-call.ts";
import { unplacedError } from "./settlement.ts";

/**
 * A partition may fill the buffer only until it holds this many times the free space. One that is alone gets 16/17 of
 * the buffer, and one that is stuck leaves the rest to the others (Choudhury and Hahne's dynamic threshold).
 */
const shareFactor = 16;
/**
 * Several partitions that get stuck in turn could still leave nothing. So for the others, stuck ones count as this part
 * of the buffer at most, until it holds twice its size.
 */
const stuckShareMax = 0.75;

/** A user of the buffer: a partition, or a topic's records that have no partition yet. */
export interface BufferShare {
  readonly bytes: number;
  /** Whether all its records are acknowledged or have failed. */
  readonly isDrained: boolean;
  /** Whether its last attempt has failed. */
  readonly isStuck: boolean;
}

/** One topic's line, as `SendLines` drives it. `SendLine` has the contracts. */
export interface WaitingLine {
  readonly isEmpty: boolean;
  admit(): void;
  expire(nowMs: number): number;
  failAll(error: ClusterError): void;
}

/** The producer's batches, as the waiting lines use them. */
export interface RecordBuffer {
  readonly flushes: FlushTracker;
  readonly usedBytes: number;
  readonly stuckBytes: number;
  /** Adds `bytes`, which may be negative, to the buffer's usage. */
  charged(bytes: number): void;
  /**
   * Appends a record to a batch of the partition, even if the buffer is full.
   * @param deadlineMs the record's delivery deadline, if it has waited.
   * @throws {ClusterError} MESSAGE_TOO_LARGE
   */
  append(
    topic: PartitionedTopic,
    partition: number,
    record: OutgoingRecord,
    generation: number,
    deadlineMs: number | undefined,
  ): void;
}

export interface LineOptions extends ListCheckOptions {
  readonly clock: Clock;
  readonly metadata: MetadataCache;
  readonly bufferBytes: number;
  readonly waitingSendsMax: number;
  readonly deliveryTimeoutMs: number;
  /** How long to wait for an unknown partition to appear. */
  readonly unknownTopicMs: number;
  readonly stopOnError: boolean;
  /** A transaction fails as a whole, so its partitions need no protection from each other. */
  readonly isTransactional: boolean;
}

export interface LineOwner {
  /** Makes the producer's timer call `expire` no later than this monotonic time. */
  setDeadline(timeMs: number): void;
  /** Called when no record is buffered or waiting. */
  idle(): void;
  /** Called when a record that was posted without a callback has failed. */
  unreported(error: DeliveryError): void;
}

export class SendLines {
  readonly options: LineOptions;
  readonly buffer: RecordBuffer;
  /** Where the latest single record went. */
  lastShare: BufferShare | undefined;
  readonly #owner: LineOwner;
  /** The lines in which something waits. */
  readonly #active = new Set<WaitingLine>();
  /** The pending `ready` calls, by the share that they wait for. */
  readonly #awaited = new Map<BufferShare | undefined, PromiseWithResolvers<void>>();
  /** How many calls wait without a place in the buffer. */
  #waitingCount = 0;
  #isScheduled = false;

  constructor(options: LineOptions, buffer: RecordBuffer, owner: LineOwner) {
    this.options = options;
    this.buffer = buffer;
    this.#owner = owner;
  }

  /** Whether the buffer has space for `bytes` more of this share. Without a share, whether it has any space. */
  hasSpace(share: BufferShare | undefined, bytes = 0): boolean {
    const { bufferBytes, isTransactional } = this.options;
    const { usedBytes, stuckBytes } = this.buffer;
    if (isTransactional) return usedBytes + bytes < bufferBytes;
    const excessBytes = share?.isStuck ? 0 : Math.max(0, stuckBytes - stuckShareMax * bufferBytes);
    const ownBytes = (share?.bytes ?? 0) + bytes;
    return usedBytes - Math.min(excessBytes, bufferBytes) + bytes + ownBytes / shareFactor < bufferBytes;
  }

  /** Whether the buffer has space, and no call waits for a place in it. */
  get isClear(): boolean {
    return this.#waitingCount === 0 && this.hasSpace(undefined);
  }

  /**
   * Whether a partition takes a record. It may always fill one batch, since the buffer may be full of records that
   * will free no space: those of stuck partitions, or posts that wait behind this record.
   */
  admits(queue: BatchQueue | undefined): boolean {
    return this.hasSpace(queue) || (queue?.isFillingFirst ?? true);
  }

  /**
   * Resolves when the share has space, or holds nothing. A transaction waits until the whole buffer `isClear`.
   * @throws the producer's error if it ends; the signal's reason.
   */
  async ready(share: BufferShare | undefined, signal: AbortSignal | undefined): Promise<void> {
    if (this.#isReady(share)) return;
    if (!this.#awaited.has(share)) this.#awaited.set(share, Promise.withResolvers());
    await untilAborted(this.#awaited.get(share)!.promise, signal);
  }

  newCall(topic: PartitionedTopic): SendCall {
    const nowMs = this.options.clock.monotonicMs();
    const { generation } = this.buffer.flushes;
    return new SendCall(topic.callCount++, generation, nowMs, nowMs + this.options.deliveryTimeoutMs);
  }

  /** Notes that a call, or one more of its records, waits in this line. */
  beginWait(line: WaitingLine, call: SendCall): void {
    this.#active.add(line);
    if (call.waits++ > 0) return;
    this.buffer.flushes.enter(call.generation);
    if (!call.isBuffered) this.#waitingCount += 1;
    this.#owner.setDeadline(call.deadlineMs);
  }

  endWait(line: WaitingLine, call: SendCall): void {
    if (line.isEmpty) this.#active.delete(line);
    if (--call.waits > 0) return;
    if (!call.isBuffered) this.#waitingCount -= 1;
    this.buffer.flushes.leave(call.generation);
    this.released();
  }

  /**
   * Whether a call must fail rather than wait. The calls of stuck partitions may have used up the limit, so the others
   * then get as many again.
   * @param isCounted whether the call is among those that wait.
   */
  isOverLimit(isStuck: boolean, isCounted = false): boolean {
    const factor = !isStuck && this.buffer.stuckBytes > 0 ? 2 : 1;
    return this.#waitingCount - Number(isCounted) >= factor * this.options.waitingSendsMax;
  }

  overLimitError(topic: string): DeliveryError {
    const message = `topic ${topic}: ${this.options.waitingSendsMax} sends are already waiting; await some of them`;
    return unplacedError(topic, { code: "THROTTLING_QUOTA_EXCEEDED", message });
  }

  /**
   * Builds the error of a call that has timed out in its line.
   * @param partition the partition that it waited for, if it had one.
   */
  timeoutError(topic: PartitionedTopic, call: SendCall, partition: number | undefined): DeliveryError {
    const { deliveryTimeoutMs: ms, metadata } = this.options;
    const { name } = topic;
    const isFull = partition !== undefined && topic.hasPartition(partition);
    const why = isFull ? topic.queues[partition]?.lastFailure : call.records && metadata.lastError;
    const missing = topic.metadata === undefined ? "topic" : "a partition of topic";
    let message = `${missing} ${name} was not found in ${ms} ms`;
    if (isFull) message = `${name}-${partition}: no buffer space became free within ${ms} ms`;
    if (call.records === undefined)
      message = `topic ${name}: ${call.step} did not finish within ${ms} ms; nothing was sent`;
    const { code, message: reason } = (why ?? {}) as Partial<ClusterError>;
    if (code !== undefined)
      message += `; the last ${isFull ? "attempt" : "metadata lookup"} failed with ${code}: ${reason}`;
    return unplacedError(name, new ClusterError("REQUEST_TIMED_OUT", message));
  }

  /** Looks up the topic for a call that waits for it. The line's `lookedUp` follows. */
  lookUp(topic: string, call: SendCall): void {
    void this.options.metadata.refresh(topic, this.options.clock.monotonicMs() - call.sinceMs);
  }

  /** Whether a call has waited long enough for an unknown partition. A failed lookup does not prove that it is missing. */
  isPartitionMissing(call: SendCall): boolean {
    const { clock, metadata, unknownTopicMs } = this.options;
    return clock.monotonicMs() - call.sinceMs >= unknownTopicMs && metadata.lastError === undefined;
  }

  report({ settled, inDoubtTopicIds }: OutgoingRecord, cause: DeliveryError): void {
    // An earlier attempt may be stored in a topic that was since deleted, or only thought to be.
    const { code, message, topic, partition } = cause;
    const error = inDoubtTopicIds
      ? new DeliveryError(code, message, { topic, partition, outcome: "unknown", cause })
      : cause;
    if (settled === undefined) this.#owner.unreported(error);
    else settled(error, undefined);
  }

  /** Hands out freed buffer space at the end of this turn, so that one pass over the lanes serves many acks. */
  released(): void {
    if (this.buffer.usedBytes === 0 && this.#active.size === 0) this.#owner.idle();
    if (this.#isScheduled || this.#active.size + this.#awaited.size === 0) return;
    this.#isScheduled = true;
    this.options.clock.defer(() => {
      this.#isScheduled = false;
      for (const line of this.#active) line.admit();
      for (const [share, { resolve }] of this.#awaited)
        if (this.#isReady(share) && this.#awaited.delete(share)) resolve();
    });
  }

  /**
   * Fails what has timed out.
   * @returns the monotonic time of the next timeout, if anything waits.
   */
  expire(nowMs: number): number | undefined {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const line of [...this.#active]) nextMs = Math.min(nextMs, line.expire(nowMs));
    return this.#active.size > 0 ? nextMs : undefined;
  }

  /** Fails everything that waits, because the producer has ended. */
  close(error: ClusterError): void {
    for (const { reject } of this.#awaited.values()) reject(error);
    this.#awaited.clear();
    for (const line of this.#active) line.failAll(error);
  }

  #isReady(share: BufferShare | undefined): boolean {
    return this.options.isTransactional ? this.isClear : this.hasSpace(share) || share?.isDrained === true;
  }
}
