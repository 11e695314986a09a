// The core of every consumer: queues fetched batches, and advances positions as they are consumed.

import type { AbortedTransaction, Isolation } from "@varve/api";
import { ClusterError, type Offset, timeRangeOf } from "@varve/model";
import { keyHashOf } from "@varve/record";
import { Backoff, turn } from "@varve/runtime";
import { isAccessError } from "@varve/transport-grpc";
import { DamagedRecordsError } from "../../base/errors/errors.ts";
import { consumerBounds, withDefaults } from "../../base/options/options.ts";
import { RetryState } from "../../base/retries/retry-state.ts";
import type { ClientContext, Heap } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import {
  assign,
  type BoundedPartition,
  type ResolvedAssignment,
  resolveAssignments,
  startIndependently,
} from "./assignments.ts";
import type { CheckedBatches } from "./checked-batches.ts";
import { ConsumedBatch, type OnDamage } from "./consumed-batch.ts";
import { type Assignment, type ConsumerOptions, isolationOf } from "./consumer-options.ts";
import { DeliveryQueue, type Ending } from "./delivery-queue.ts";
import { Fetcher } from "./fetcher.ts";
import { type OpenReader, probeFormerEnd } from "./former-end.ts";
import { GrowthGate, ownProgress } from "./growth-gate.ts";
import { type Located, locate, type Place, type PlacedPartition } from "./locator.ts";
import { awaitEnd } from "./pending-end.ts";
import { type Resolved, resolveRange } from "./places.ts";
import { PartitionPosition } from "./position.ts";
import { type GroupControl, PositionRecovery } from "./position-recovery.ts";
import { locateBounds } from "./read-bounds.ts";
import type { BatchSource } from "./record-stream.ts";
import type { ResponseLease } from "./response-lease.ts";

interface Start extends BoundedPartition {
  readonly position: PartitionPosition;
}

export interface AddedPartition extends TopicPartition, Located {
  /**
   * The leader epoch of the record before `offset`. The first fetch compares it to detect
   * truncation (KIP-320).
   */
  readonly leaderEpoch: number | undefined;
  readonly end: ReadEnd;
}

/** Where `until` stops reading a partition, if it does. "pending" if that end is unknown below min ISR. */
export type ReadEnd = Offset | "pending" | undefined;

const noLease: ResponseLease = { hold: () => {}, release: () => {} };

export class PartitionReader implements BatchSource {
  readonly positions: PartitionPosition[] = [];
  /** Resolves when all start offsets are known. */
  readonly started: Promise<void>;
  readonly #context: ClientContext;
  readonly #options: Resolved<ConsumerOptions>;
  readonly #isolation: Isolation;
  readonly #group: GroupControl | undefined;
  readonly #backoff: Backoff;
  readonly #fetcher: Fetcher;
  readonly #gate: GrowthGate;
  readonly #recovery: PositionRecovery;
  readonly #queue: DeliveryQueue;
  readonly #ending = new AbortController();
  readonly #onClosed: () => void;
  readonly #abort = () => this.#end({ kind: "failed", error: this.#options.signal?.reason }, true);
  readonly #locate = (partitions: readonly PlacedPartition[]) =>
    locate(this.#context, this.#backoff, partitions, this.#ending.signal);
  readonly #stopListening: () => void;
  /** Topics whose new partitions are picked up automatically. */
  #followed: ReadonlySet<string> = new Set();
  /** Ends the polling for new partitions. Undefined while the consumer does not poll. */
  #stopWatching: (() => void) | undefined;
  /** The iterator that is reading from this consumer. No other may read until it ends or throws. */
  #loop: object | undefined;
  /**
   * Tells the garbage collector about the memory of fetched batches. Undefined for pooled buffers, which it does
   * not free.
   */
  #heap: Heap | undefined;

  /**
   * Validates the options and starts looking up the start offsets.
   * @throws {ClusterError} INVALID_CONFIG.
   * @throws {RangeError} for an invalid offset.
   */
  constructor(
    context: ClientContext,
    what: readonly string[] | readonly Assignment[] | GroupControl,
    options: ConsumerOptions,
    onClosed: () => void,
  ) {
    this.#context = context;
    this.#heap = context.ports.heap;
    this.#options = resolveRange(context, options);
    this.#isolation = isolationOf(options);
    this.#onClosed = onClosed;
    const settings = withDefaults(consumerBounds, options);
    // The fetches of one key may skip the marker that ends an aborted transaction, so they are not merged.
    const batchBytesMax = options.key === undefined ? Math.min(settings.maxBytes, settings.partitionMaxBytes) : 0;
    this.#queue = new DeliveryQueue(batchBytesMax, () => this.#fetcher.schedule());
    this.#group = "reset" in what ? what : undefined;
    const items = "reset" in what ? undefined : resolveAssignments(context, what);
    this.#backoff = new Backoff(context.ports.entropy, context.retryBackoffMs, context.retryBackoffMsMax);
    this.#recovery = new PositionRecovery(this.#options, this.#isolation, this.#group, {
      locate: this.#locate,
      skipTo: (position, nextOffset) => this.#skipTo(position, nextOffset),
      stop: (position, error) => this.#stop(position, error),
      checkDone: () => this.#checkDone(),
      scheduleFetch: () => this.#fetcher.schedule(),
      failed: (error) => this.#end({ kind: "failed", error }),
    });
    const progress = this.#group?.progress ?? ownProgress(this.positions);
    this.#gate = new GrowthGate(context, progress, {
      released: () => this.#fetcher.schedule(),
      probeEnd: (place, from) => {
        const isRead = this.positions.some(
          ({ topic, partition }) => topic === place.topic && partition === place.partition,
        );
        const open: OpenReader = (assignment, limits) =>
          new PartitionReader(context, [assignment], { ...limits, isolation: options.isolation }, () => {});
        return probeFormerEnd(context, place, from, isRead ? undefined : open, this.#ending.signal);
      },
    });
    this.#fetcher = new Fetcher(context, settings, this.#backoff, {
      positions: this.positions,
      isolation: this.#isolation,
      keyHash: options.key && keyHashOf(options.key),
      firstHeld: (position, batches, aborted) =>
        this.#gate.firstHeld(position, batches.nextOffset, () => this.#batchOf(position, batches, aborted, () => {})),
      fetched: (position, batches, held, aborted) => this.#fetched(position, batches, held, aborted),
      corrupt: (position, message, resumeAt) => this.#recovery.onCorruption(position, message, resumeAt),
      outOfRange: (position, failure, range) => this.#recovery.outOfRange(position, failure, range),
      truncated: (position, range) => this.#recovery.truncated(position, range),
      failed: (error) => this.#end({ kind: "failed", error }),
    });
    this.#stopListening = context.metadata.onLookUp((names) => this.#onMetadata(names));
    options.signal?.addEventListener("abort", this.#abort, { once: true });
    this.started = items === undefined ? Promise.resolve() : this.#start(items);
    // The error surfaces in the application's loop.
    this.started.catch((error: unknown) => this.#end({ kind: "failed", error }));
    if (options.signal?.aborted) this.#abort();
  }

  add({ topic, partition, topicId, offset, leaderEpoch, end }: AddedPartition): PartitionPosition {
    const position = this.#newPosition(topic, partition);
    position.topicId = topicId;
    this.#setEnd(position, end);
    position.startAt(offset);
    if (leaderEpoch !== undefined && offset > 0) position.lastFetched = { offset: (offset - 1) as Offset, leaderEpoch };
    // A position past its end is never fetched, so no response would report it as out of range.
    if (this.#options.until === "end" && typeof end === "number" && offset > end) {
      const message = `${position.name}: offset ${offset} is beyond the end of the log, ${end}`;
      this.#recovery.outOfRange(position, { code: "OFFSET_OUT_OF_RANGE", message }, { highWatermark: end });
    }
    this.#fetcher.schedule();
    return position;
  }

  /** Stops reading the partition and drops what was fetched for it. */
  remove(position: PartitionPosition): void {
    this.positions.splice(this.positions.indexOf(position), 1);
    this.#queue.drop(position);
    position.restartAt(position.next);
    this.#fetcher.schedule();
  }

  /**
   * Counts fetched bytes that the caller keeps in its own buffer towards the partition's prefetch limit. A
   * negative number frees them, which may trigger a fetch.
   */
  addBuffered(position: PartitionPosition, bytes: number): void {
    position.bufferedBytes += bytes;
    if (bytes < 0) this.#fetcher.schedule();
  }

  reuseBuffers(): void {
    this.#fetcher.reusesBuffers = true;
    this.#heap = undefined;
  }

  pause(position: PartitionPosition): void {
    if (position.isPaused) return;
    position.isPaused = true;
    // Its buffered batches would use up the window that other partitions need.
    this.#queue.rewind(position);
    this.#fetcher.schedule();
  }

  resume(position: PartitionPosition): void {
    position.isPaused = false;
    this.#fetcher.schedule();
  }

  async seek(position: PartitionPosition, place: Place): Promise<void> {
    this.#gate.reset();
    this.#queue.drop(position);
    this.#wake();
    if (typeof place === "object" && "offset" in place) {
      position.startAt(place.offset as Offset);
      this.#fetcher.schedule();
    } else {
      await this.#recovery.seek(position, place);
    }
  }

  close(): void {
    this.#loop = undefined;
    this.#end({ kind: "done" }, true);
  }

  async take(loop: object | undefined, signal?: AbortSignal): Promise<ConsumedBatch | undefined> {
    signal?.throwIfAborted();
    if (this.#loop !== undefined && this.#loop !== loop) {
      const advice = "use its iterator, or call consume() again for a separate consumer";
      throw new ClusterError("INVALID_REQUEST", `another loop reads from this consumer: ${advice}`);
    }
    this.#loop = loop;
    this.#queue.releaseTaken();
    if (this.#queue.hasLaterPart) {
      // One response can take seconds to decompress, which would hold up heartbeats.
      await turn(this.#context.ports.clock);
      signal?.throwIfAborted();
    }
    if (this.#isDone) this.close();
    this.#wake();
    try {
      const batch = await this.#queue.take(signal);
      if (batch === undefined) this.close();
      else this.#heap?.consumed(batch.byteLength, this.#fetcher.heldBytes);
      return batch;
    } catch (error) {
      // A caller that only aborted its wait is expected to call again.
      if (error !== signal?.reason) this.#suspend();
      throw error;
    }
  }

  isCurrent(batch: ConsumedBatch): boolean {
    return this.#queue.positionOf(batch) !== undefined;
  }

  markConsumed(batch: ConsumedBatch, offset: number): void {
    const position = this.#queue.positionOf(batch);
    if (position !== undefined) position.next = offset as Offset;
  }

  onDecodeError(batch: ConsumedBatch, error: unknown): void {
    const position = this.#queue.positionOf(batch);
    if (position !== undefined) {
      this.#queue.drop(position);
      const isCorrupt = error instanceof DamagedRecordsError;
      // If the `onDamaged` callback itself threw, the same records are fetched again.
      position.startAt(isCorrupt ? error.from : position.next);
      if (isCorrupt) position.state = "stopped";
      this.#queue.releaseTaken();
    }
    this.#suspend();
  }

  async #start(what: readonly (string | ResolvedAssignment)[]): Promise<void> {
    const { partitions, followed } = await assign(
      this.#context,
      this.#backoff,
      what,
      this.#options,
      this.#ending.signal,
    );
    const starts = partitions.map(
      (item): Start => ({
        ...item,
        isolation: this.#isolation,
        position: this.#newPosition(item.topic, item.partition),
      }),
    );
    for (const { position, place, until } of starts) {
      position.startsAtEnd = place === "latest";
      position.timeRange = timeRangeOf(place, until);
    }
    this.#followed = new Set(followed);
    this.#wake();
    await startIndependently(this.#context, starts, (some) => this.#initPositions(some));
  }

  #newPosition(topic: string, partition: number): PartitionPosition {
    const position = new PartitionPosition(topic, partition, new RetryState(this.#backoff));
    this.positions.push(position);
    this.#gate.reset();
    return position;
  }

  async #initPositions(starts: readonly Start[]): Promise<void> {
    const bounds = await locateBounds(this.#context, this.#backoff, starts, this.#ending.signal);
    bounds.forEach(({ start: { offset, topicId }, end }, at) => {
      const { position } = starts[at]!;
      this.#setEnd(position, end?.pendingEnd ? "pending" : end?.offset);
      position.topicId ??= topicId;
      // The application may have called `seek` meanwhile.
      if (!position.hasStarted) position.startAt(offset);
    });
    this.#checkDone();
    this.#fetcher.schedule();
  }

  /** While a partition's end is pending, it is read without one. The consumer fails if that lasts. */
  #setEnd(position: PartitionPosition, end: ReadEnd): void {
    position.end = end === "pending" ? undefined : end;
    if (end !== "pending") return;
    awaitEnd(position, this.positions, (end) => this.#locate([{ ...end, isolation: this.#isolation }])).then(
      (offset) => {
        if (offset === undefined) return;
        // Records that were committed since the lookup may have been delivered already.
        position.end = Math.max(offset, position.fetchFrom) as Offset;
        if (!position.isAtEnd) return;
        position.abandonFetch();
        this.#skipTo(position, position.fetchFrom);
      },
      (error: unknown) => this.#end({ kind: "failed", error }),
    );
  }

  #fetched(
    position: PartitionPosition,
    batches: CheckedBatches,
    held: ResponseLease,
    aborted?: readonly AbortedTransaction[],
  ): void {
    const batch = this.#batchOf(position, batches, aborted, (error) => {
      if (!this.#recovery.shouldSkip(error)) throw error;
    });
    position.bufferedBytes += batch.byteLength;
    this.#queue.push({ position, batch, held, fetchedBefore: position.lastFetched });
    if (position.end !== undefined && batches.nextOffset >= position.end) {
      position.fetchFrom = batches.nextOffset;
      this.#checkDone();
    }
  }

  #batchOf(
    { topic, topicId, partition, fetchFrom, end, timeRange, highWatermark, logStart, repair }: PartitionPosition,
    batches: CheckedBatches,
    aborted: readonly AbortedTransaction[] | undefined,
    onDamage: OnDamage,
  ): ConsumedBatch {
    return new ConsumedBatch({
      heap: this.#heap,
      topic,
      topicId,
      partition,
      from: fetchFrom,
      nextOffset: end === undefined ? batches.nextOffset : (Math.min(batches.nextOffset, end) as Offset),
      highWatermark: highWatermark!,
      logStart: logStart!,
      bytes: batches.bytes,
      aborted,
      timeRange,
      key: this.#options.key,
      skipRedrivenIn: this.#options.includeRedriven ? undefined : topicId && { groupId: this.#group?.groupId, topicId },
      repair: repair && fetchFrom < repair.until ? repair : undefined,
      compression: this.#context.ports.compression,
      onDamage,
    });
  }

  #skipTo(position: PartitionPosition, nextOffset: Offset): void {
    // An empty batch moves the group's offset, in order behind the records that are still queued.
    if (this.#group !== undefined)
      this.#fetched(
        position,
        { bytes: new Uint8Array(), nextOffset, leaderEpoch: undefined, corruption: undefined },
        noLease,
      );
    position.fetchFrom = nextOffset;
    this.#checkDone();
  }

  /** Stops the partition. The application gets the error after the batches already queued. */
  #stop(position: PartitionPosition, error: ClusterError): void {
    position.state = "stopped";
    this.#queue.pushError(position, error);
  }

  #onMetadata(names: readonly string[]): void {
    const { metadata } = this.#context;
    const byTopic = Map.groupBy(this.positions, ({ topic }) => topic);
    for (const name of names) {
      const read = byTopic.get(name);
      if (read === undefined) continue;
      const topic = metadata.get(name);
      // Without access, a partition that has lost its leader would wait forever.
      if (isAccessError(metadata.lastError) && read.some(({ retry }) => retry.suspectSinceMs !== undefined)) {
        this.#end({ kind: "failed", error: metadata.lastError });
        return;
      }
      const isDenied = topic?.kind === "missing" && topic.failure.code === "TOPIC_AUTHORIZATION_FAILED";
      if (isDenied || (this.#group === undefined && topic?.kind === "missing" && metadata.isGone(topic))) {
        this.#end({ kind: "failed", error: new ClusterError(topic.failure.code, topic.failure.message) });
        return;
      }
      if (topic?.kind !== "known") continue;
      this.#fetcher.onMetadata(topic, read);
      if (this.#group !== undefined) continue;
      for (const position of read)
        if (position.topicId !== undefined && position.topicId !== topic.topicId) this.#recreated(position);
      if (this.#followed.has(name)) this.#addPartitions(name, topic.partitions.length, read);
    }
    this.#fetcher.schedule();
  }

  /** Applies `onOutOfRange` to a partition whose topic was recreated, so that its old offsets are meaningless. */
  #recreated(position: PartitionPosition): void {
    const { onOutOfRange = "throw", until } = this.#options;
    this.#queue.drop(position);
    position.restartAt(position.next);
    position.topicId = undefined;
    if (onOutOfRange === "throw" || until !== "never" || position.end !== undefined) {
      this.#stop(
        position,
        new ClusterError(
          "UNKNOWN_TOPIC_ID",
          `${position.name}: the topic was deleted and created again; seek to read the new one`,
        ),
      );
      return;
    }
    void this.#recovery
      .relocate(position, onOutOfRange)
      .catch((error: unknown) => this.#end({ kind: "failed", error }));
  }

  /** Starts reading a topic's new partitions at "earliest", since all their records postdate the consumer's start. */
  #addPartitions(topic: string, count: number, read: readonly PartitionPosition[]): void {
    const known = new Set(read.map(({ partition }) => partition));
    for (let partition = 0; partition < count; partition += 1) {
      if (known.has(partition)) continue;
      void this.#recovery
        .relocate(this.#newPosition(topic, partition), "earliest")
        .catch((error: unknown) => this.#end({ kind: "failed", error }));
    }
  }

  /** Starts fetching and watching for new partitions, also after `#suspend`. */
  #wake(): void {
    this.#fetcher.wake();
    if (this.#followed.size > 0 && !this.#ending.signal.aborted)
      this.#stopWatching ??= this.#context.metadata.watch([...this.#followed]);
  }

  /** Frees buffers and streams after an error, since the application may never call `take` again. */
  #suspend(): void {
    this.#loop = undefined;
    if (this.#queue.isAwaited) return;
    for (const position of this.positions) this.#queue.rewind(position);
    this.#fetcher.suspend();
    this.#gate.releaseAll();
    this.#stopWatching?.();
    this.#stopWatching = undefined;
  }

  /** Whether every partition has been delivered up to its end offset. */
  get #isDone(): boolean {
    return (
      this.#group === undefined &&
      this.#queue.isEmpty &&
      this.positions.length > 0 &&
      this.positions.every(({ isAtEnd }) => isAtEnd)
    );
  }

  #checkDone(): void {
    if (this.#isDone) this.#queue.notifyDone();
  }

  #end(ending: Ending, discardQueued = false): void {
    if (this.#ending.signal.aborted) {
      if (discardQueued) this.#queue.abandon(ending);
      return;
    }
    this.#ending.abort(new ClusterError("INVALID_REQUEST", "the consumer is closed"));
    this.#options.signal?.removeEventListener("abort", this.#abort);
    this.#stopListening();
    this.#stopWatching?.();
    this.#fetcher.close();
    this.#gate.releaseAll();
    if (discardQueued) this.#queue.abandon(ending);
    else this.#queue.end(ending);
    this.#onClosed();
  }
}
