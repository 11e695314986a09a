// Partitions being read: what was fetched is queued, what goes wrong is decided by the user's policies, and positions move as batches are
// done with. Fetching is fetcher.ts's, where to begin is locator.ts's, opening a batch is consumed-batch.ts's.

import { ClusterError, type Failure, type Offset } from "@varve/model";
import { Backoff } from "../backoff.ts";
import type { ClientContext } from "../client-context.ts";
import { DamagedRecordsError } from "../errors.ts";
import type { TopicPartition } from "../leader-calls.ts";
import { consumerBounds, withDefaults } from "../options.ts";
import { Trouble } from "../trouble.ts";
import type { CheckedBatches } from "./answered.ts";
import { assign, byLeader } from "./assignments.ts";
import { ConsumedBatch } from "./consumed-batch.ts";
import { type Assignment, type ConsumerOptions, checkPlace, checkPlaces } from "./consumer-options.ts";
import { DeliveryQueue, type Ending } from "./delivery-queue.ts";
import type { HeldAnswer, HeldRange } from "./fetch-outcomes.ts";
import { Fetcher } from "./fetcher.ts";
import { type Located, locate, type Place, type PlacedPartition } from "./locator.ts";
import { PartitionPosition } from "./position.ts";
import type { BatchSource } from "./record-stream.ts";

/** Where one partition is to begin. */
interface Start extends PlacedPartition {
  readonly position: PartitionPosition;
}

/**
 * Given instead of a list of partitions by a group member, which calls `add` and `remove`. The
 * member also decides when reading ends, and learns of deleted topics from its coordinator.
 */
export interface GroupControl {
  /** The log does not hold `position.fetchFrom`, and reading continues at `offset`. */
  reset(position: PartitionPosition, offset: Offset): void;
}

export interface AddedPartition extends TopicPartition, Located {
  /** Of the record before `offset`. The first fetch compares it to detect truncation (KIP-320). */
  readonly leaderEpoch: number | undefined;
  readonly end: Offset | undefined;
}

const nothingHeld: HeldAnswer = { hold: () => {}, release: () => {} };

export class Reading implements BatchSource {
  readonly positions: PartitionPosition[] = [];
  /** Settles when every partition knows where it begins. */
  readonly started: Promise<void>;
  readonly #context: ClientContext;
  readonly #options: ConsumerOptions;
  readonly #group: GroupControl | undefined;
  readonly #backoff: Backoff;
  readonly #fetcher: Fetcher;
  readonly #queue = new DeliveryQueue(() => this.#fetcher.kick());
  readonly #ending = new AbortController();
  readonly #onClosed: () => void;
  readonly #abort = () => this.#end({ kind: "failed", error: this.#options.signal?.reason }, true);
  readonly #stopListening: () => void;
  /** Topics whose new partitions are read too. */
  #followed: readonly string[] = [];
  /** The loop that has asked last, until it has met its end or an error. */
  #loop: object | undefined;

  /** @throws {ClusterError} INVALID_CONFIG. @throws {RangeError} for an offset that cannot be. */
  constructor(
    context: ClientContext,
    what: readonly string[] | readonly Assignment[] | GroupControl,
    options: ConsumerOptions,
    onClosed: () => void,
  ) {
    this.#context = context;
    this.#options = options;
    this.#onClosed = onClosed;
    const settings = withDefaults(consumerBounds, options);
    this.#group = "reset" in what ? what : undefined;
    checkPlaces("reset" in what ? [] : what, options);
    this.#backoff = new Backoff(context.ports.entropy, context.retryBackoffMs, context.retryBackoffMsMax);
    this.#fetcher = new Fetcher(context, settings, this.#backoff, {
      positions: this.positions,
      fetched: (position, batches, held) => this.#fetched(position, batches, held),
      damaged: (position, message, resumeAt) => this.#damaged(position, message, resumeAt),
      outOfRange: (position, failure, range) => this.#outOfRange(position, failure, range),
      truncated: (position, range) => this.#truncated(position, range),
      failed: (error) => this.#end({ kind: "failed", error }),
    });
    this.#stopListening = context.metadata.onLookUp((names) => this.#lookedUp(names));
    options.signal?.addEventListener("abort", this.#abort, { once: true });
    this.started = "reset" in what ? Promise.resolve() : this.#start(what);
    // Whoever iterates is told.
    this.started.catch((error: unknown) => this.#end({ kind: "failed", error }));
    if (options.signal?.aborted) this.#abort();
  }

  add({ topic, partition, topicId, offset, leaderEpoch, end }: AddedPartition): PartitionPosition {
    const position = this.#newPosition(topic, partition);
    position.topicId = topicId;
    position.end = end;
    position.startAt(offset);
    if (leaderEpoch !== undefined && offset > 0) position.readEnd = { offset: (offset - 1) as Offset, leaderEpoch };
    // A position past its end is never fetched, so no response would report it as out of range.
    if (this.#options.until === "end" && offset > end!) {
      const message = `${position.name}: offset ${offset} is beyond the end of the log, ${end}`;
      this.#outOfRange(position, { code: "OFFSET_OUT_OF_RANGE", message }, { highWatermark: end! });
    }
    this.#fetcher.kick();
    return position;
  }

  /** Stops reading the partition and drops what was fetched for it. */
  remove(position: PartitionPosition): void {
    this.positions.splice(this.positions.indexOf(position), 1);
    this.#queue.drop(position);
    position.restartAt(position.next);
  }

  /** Counts bytes that the caller buffers (or frees, if negative) against the partition's prefetch. */
  addBuffered(position: PartitionPosition, bytes: number): void {
    position.bufferedBytes += bytes;
    if (bytes < 0) this.#fetcher.kick();
  }

  pause(position: PartitionPosition): void {
    if (position.isPaused) return;
    position.isPaused = true;
    // What it has buffered would take the others' share of the window.
    this.#queue.giveBack(position);
  }

  resume(position: PartitionPosition): void {
    position.isPaused = false;
    this.#fetcher.kick();
  }

  async seek(position: PartitionPosition, place: Place): Promise<void> {
    checkPlace("the place", place);
    this.#queue.drop(position);
    this.#fetcher.wake();
    if (typeof place === "object" && "offset" in place) {
      position.startAt(place.offset as Offset);
      this.#fetcher.kick();
    } else {
      await this.#relocate(position, place);
    }
  }

  close(): void {
    this.#loop = undefined;
    this.#end({ kind: "done" }, true);
  }

  async take(loop: object | undefined, signal?: AbortSignal): Promise<ConsumedBatch | undefined> {
    signal?.throwIfAborted();
    if (this.#loop !== undefined && this.#loop !== loop) {
      const advice = "go on with its iterator, or call consume() again for a consumer of your own";
      throw new ClusterError("INVALID_REQUEST", `another loop reads from this consumer: ${advice}`);
    }
    this.#loop = loop;
    this.#queue.doneWithTaken();
    if (this.#isDone) this.close();
    this.#fetcher.wake();
    try {
      const batch = await this.#queue.take(signal);
      if (batch === undefined) this.close();
      return batch;
    } catch (error) {
      // Who has only stopped waiting will come back.
      if (error !== signal?.reason) this.#rest();
      throw error;
    }
  }

  isWanted(batch: ConsumedBatch): boolean {
    return this.#queue.positionOf(batch) !== undefined;
  }

  passed(batch: ConsumedBatch, offset: number): void {
    const position = this.#queue.positionOf(batch);
    if (position !== undefined) position.next = offset as Offset;
  }

  stopped(batch: ConsumedBatch, error: unknown): void {
    const position = this.#queue.positionOf(batch);
    if (position !== undefined) {
      this.#queue.drop(position);
      const isDamage = error instanceof DamagedRecordsError;
      // What `onDamaged` itself has thrown says nothing of the records: they are met again.
      position.startAt(isDamage ? error.from : position.next);
      if (isDamage) position.state = "stopped";
      this.#queue.doneWithTaken();
    }
    this.#rest();
  }

  async #start(what: readonly string[] | readonly Assignment[]): Promise<void> {
    const { partitions, followed } = await assign(this.#context, this.#backoff, what, this.#options, this.#ending.signal);
    const starts = partitions.map((item): Start => ({ ...item, position: this.#newPosition(item.topic, item.partition) }));
    this.#followed = followed;
    // Those of one leader do not wait for another one, which may be away.
    await Promise.all([...byLeader(this.#context, starts)].map((group) => this.#begin(group)));
  }

  #newPosition(topic: string, partition: number): PartitionPosition {
    const position = new PartitionPosition(topic, partition, new Trouble(this.#backoff));
    this.positions.push(position);
    return position;
  }

  async #begin(starts: readonly Start[]): Promise<void> {
    const { until = "never" } = this.#options;
    const begins = await locate(this.#context, this.#backoff, starts, this.#ending.signal);
    if (until !== "never") {
      const ends = starts.map((item) => ({ ...item, place: until === "end" ? ("latest" as const) : until }));
      const located = await locate(this.#context, this.#backoff, ends, this.#ending.signal);
      located.forEach(({ offset }, at) => {
        starts[at]!.position.end = offset;
      });
    }
    begins.forEach(({ offset, topicId }, at) => {
      const { position } = starts[at]!;
      position.topicId ??= topicId;
      // The user may have sent it elsewhere meanwhile.
      if (!position.hasBegun) position.startAt(offset);
    });
    this.#checkDone();
    this.#fetcher.kick();
  }

  #fetched(position: PartitionPosition, batches: CheckedBatches, held: HeldAnswer): void {
    const { topic, partition, fetchFrom, end, highWatermark, logStart } = position;
    const nextOffset = end === undefined ? batches.nextOffset : (Math.min(batches.nextOffset, end) as Offset);
    const batch = new ConsumedBatch({
      topic,
      partition,
      from: fetchFrom,
      nextOffset,
      highWatermark: highWatermark!,
      logStart: logStart!,
      bytes: batches.bytes,
      compression: this.#context.ports.compression,
      onDamage: (error) => {
        if (!this.#stepsOver(error)) throw error;
      },
    });
    position.bufferedBytes += batch.byteLength;
    this.#queue.push({ kind: "batch", position, batch, held, readBefore: position.readEnd });
    if (end !== undefined && batches.nextOffset >= end) {
      position.fetchFrom = batches.nextOffset;
      this.#checkDone();
    }
  }

  #damaged(position: PartitionPosition, message: string, resumeAt: Offset): void {
    const { topic, partition, fetchFrom: from } = position;
    const what = `${position.name}: the records from offset ${from} to ${resumeAt - 1} cannot be read: ${message}`;
    const error = new DamagedRecordsError("CORRUPT_MESSAGE", what, { topic, partition, from, resumeAt });
    if (!this.#stepsOver(error)) {
      this.#stop(position, error);
      return;
    }
    position.suspectAt = undefined;
    this.#skipTo(position, resumeAt);
  }

  #skipTo(position: PartitionPosition, nextOffset: Offset): void {
    // An empty batch moves the group's offset, in order behind the records that are still queued.
    if (this.#group !== undefined)
      this.#fetched(position, { bytes: new Uint8Array(), nextOffset, leaderEpoch: undefined, damage: undefined }, nothingHeld);
    position.fetchFrom = nextOffset;
    this.#checkDone();
  }

  #stepsOver(error: DamagedRecordsError): boolean {
    const { onDamaged = "throw" } = this.#options;
    return (typeof onDamaged === "function" ? onDamaged(error) : onDamaged) === "skip";
  }

  #outOfRange(position: PartitionPosition, failure: Failure, range: HeldRange): void {
    const { highWatermark } = range;
    if (highWatermark === undefined || highWatermark >= position.fetchFrom) this.#resetOrStop(position, failure, range);
    else void this.#checkEnd(position, failure).catch((error: unknown) => this.#end({ kind: "failed", error }));
  }

  /**
   * A leader that was just elected learns only by and by what is committed, so its log may seem to end before what was read from the one
   * before it. Where it really ends it says when it knows.
   */
  async #checkEnd(position: PartitionPosition, failure: Failure): Promise<void> {
    const { fetchFrom, topicId } = position;
    const latest = await this.#locate(position, "latest");
    if (latest === undefined) return;
    position.state = "reading";
    if (latest.offset < fetchFrom && latest.topicId === topicId) this.#resetOrStop(position, failure, { highWatermark: latest.offset });
    this.#fetcher.kick();
  }

  #truncated(position: PartitionPosition, range: HeldRange): void {
    const message = `${position.name}: the log was cut back: records that were read below offset ${position.fetchFrom} are not in it now`;
    this.#resetOrStop(position, { code: "OFFSET_OUT_OF_RANGE", message }, range);
  }

  /** The log does not hold what is to be read next, or not what was read before it. */
  #resetOrStop(position: PartitionPosition, { message }: Failure, { highWatermark, logStart }: HeldRange): void {
    // A group that was idle for longer than the retention time must be able to start again.
    const hasExpired = this.#group !== undefined && logStart !== undefined && logStart > position.fetchFrom;
    const { onOutOfRange = hasExpired ? "earliest" : "throw" } = this.#options;
    if (onOutOfRange === "throw") {
      const advice = this.#group === undefined ? "" : "; move the group with `varve group seek`, or set onOutOfRange";
      this.#stop(position, new ClusterError("OFFSET_OUT_OF_RANGE", message + advice));
      return;
    }
    const offset = onOutOfRange === "earliest" ? logStart : highWatermark;
    if (offset !== undefined) this.#resetTo(position, offset);
    else void this.#locateAndReset(position, onOutOfRange).catch((error: unknown) => this.#end({ kind: "failed", error }));
  }

  async #locateAndReset(position: PartitionPosition, place: Place): Promise<void> {
    if (this.#group === undefined) return this.#relocate(position, place);
    const located = await this.#locate(position, place);
    if (located === undefined || located.topicId !== position.topicId) return;
    position.state = "reading";
    this.#resetTo(position, located.offset);
    this.#fetcher.kick();
  }

  #resetTo(position: PartitionPosition, offset: Offset): void {
    const { generation } = position;
    this.#group?.reset(position, offset);
    // The application's callback may have called seek or close.
    if (position.generation !== generation) return;
    this.#skipTo(position, offset);
    position.readEnd = undefined;
  }

  /** The partition does not go on by itself; whoever iterates learns why once he has had what came before. */
  #stop(position: PartitionPosition, error: ClusterError): void {
    position.state = "stopped";
    this.#queue.push({ kind: "error", position, error });
  }

  #lookedUp(names: readonly string[]): void {
    const { metadata } = this.#context;
    for (const name of names) {
      const topic = metadata.get(name);
      const read = this.positions.filter((position) => position.topic === name);
      if (read.length === 0) continue;
      if (this.#group === undefined && topic?.kind === "missing" && metadata.isGone(topic)) {
        this.#end({ kind: "failed", error: new ClusterError(topic.failure.code, topic.failure.message) });
        return;
      }
      if (topic?.kind !== "known") continue;
      this.#fetcher.lookedUp(topic);
      if (this.#group !== undefined) continue;
      for (const position of read) if (position.topicId !== undefined && position.topicId !== topic.topicId) this.#recreated(position);
      if (this.#followed.includes(name)) this.#addPartitions(name, topic.partitions.length, read);
    }
    this.#fetcher.kick();
  }

  /** The topic of this name is another one now, and its offsets mean other records. */
  #recreated(position: PartitionPosition): void {
    const { onOutOfRange = "throw", until = "never" } = this.#options;
    this.#queue.drop(position);
    position.restartAt(position.next);
    position.topicId = undefined;
    if (onOutOfRange === "throw" || until !== "never") {
      this.#stop(
        position,
        new ClusterError("UNKNOWN_TOPIC_ID", `${position.name}: the topic was deleted and created again; seek to read the new one`),
      );
      return;
    }
    void this.#relocate(position, onOutOfRange).catch((error: unknown) => this.#end({ kind: "failed", error }));
  }

  /** Partitions that came later hold nothing that was written before. */
  #addPartitions(topic: string, count: number, read: readonly PartitionPosition[]): void {
    const known = new Set(read.map(({ partition }) => partition));
    for (let partition = 0; partition < count; partition += 1) {
      if (known.has(partition)) continue;
      void this.#relocate(this.#newPosition(topic, partition), "earliest").catch((error: unknown) => this.#end({ kind: "failed", error }));
    }
  }

  async #relocate(position: PartitionPosition, place: Place): Promise<void> {
    position.restartAt(position.fetchFrom);
    const located = await this.#locate(position, place);
    if (located === undefined) return;
    position.topicId = located.topicId;
    position.startAt(located.offset);
    this.#checkDone();
    this.#fetcher.kick();
  }

  /** Nothing is fetched meanwhile. @returns undefined when the partition was sent elsewhere before it was known. */
  async #locate(position: PartitionPosition, place: Place): Promise<Located | undefined> {
    position.state = "locating";
    const { generation, topic, partition } = position;
    const [located] = await locate(this.#context, this.#backoff, [{ topic, partition, place }], this.#ending.signal);
    return position.generation === generation ? located : undefined;
  }

  /** The user was told of an error, and may never come back: until he does nothing is fetched or held. */
  #rest(): void {
    this.#loop = undefined;
    if (this.#queue.isAwaited) return;
    for (const position of this.positions) this.#queue.giveBack(position);
    this.#fetcher.rest();
  }

  /** Whether everything up to the end was fetched, and taken. */
  get #isDone(): boolean {
    return this.#group === undefined && this.#queue.isEmpty && this.positions.length > 0 && this.positions.every(({ isAtEnd }) => isAtEnd);
  }

  #checkDone(): void {
    if (this.#isDone) this.#queue.tellDone();
  }

  /** @param isOver what is fetched is not wanted either. */
  #end(ending: Ending, isOver = false): void {
    if (this.#ending.signal.aborted) {
      if (isOver) this.#queue.abandon(ending);
      return;
    }
    this.#ending.abort(new ClusterError("INVALID_REQUEST", "the consumer is closed"));
    this.#options.signal?.removeEventListener("abort", this.#abort);
    this.#stopListening();
    this.#fetcher.close();
    if (isOver) this.#queue.abandon(ending);
    else this.#queue.end(ending);
    this.#onClosed();
  }
}
