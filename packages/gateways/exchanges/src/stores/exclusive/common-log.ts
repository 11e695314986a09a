// Follows the common topic on this node, through the feeds and caches that the subject bus uses.
// A position is an offset that keeps rising when the topic is deleted or truncated.

import type { TopicId } from "@varve/client";
import type { Gateway, SharedRecord } from "@varve/gateway";
import { failureOf, InvariantError } from "@varve/model";
import { sleep, ThrottledLogger, TimeSlicer, untilAborted } from "@varve/runtime";
import { commonTopicConfig } from "../group/layout.ts";
import { exclusiveTopic, targetsOf } from "./targets.ts";

type Feed = ReturnType<Gateway["subscriptions"]["feeds"]["use"]>["feed"];

/** A range without records in the log that all exclusive queues share, up to but excluding position `next`. */
export class LogGap {
  readonly next: number;
  /** Why the records of this gap were lost. Undefined if there never was a message, as at a transaction's marker. */
  readonly cause: string | undefined;

  constructor(next: number, cause: string | undefined) {
    this.next = next;
    this.cause = cause;
  }
}

export interface LogListener {
  /** Whether any exclusive queue or pending dead letter on this node still needs the log. */
  isUsed(): boolean;
  arrived(queueId: string, shared: SharedRecord, position: number): void;
  /**
   * Reports that records were lost before this node read them, so that any exclusive queue may have missed
   * messages.
   */
  skipped(cause: string): void;
}

const holder = "(exclusive queues)";
const retryMs = 200;
/** How long a node keeps reading the topic of exclusive queues after its last use. */
const idleMs = 60_000;
const logIntervalMs = 10_000;

/**
 * Reads the topic that all exclusive queues share, and passes each record to its queues. It is stopped,
 * connecting (no `#feed`), or following. Records are addressed by positions, which unlike offsets keep rising
 * when the topic is recreated or truncated.
 */
export class CommonLog {
  readonly #gateway: Gateway;
  readonly #listener: LogListener;
  #running: AbortController | undefined;
  #feed: Feed | undefined;
  /** The id of the topic that is being read. Undefined while reading is stopped or has not yet begun. */
  #topicId: TopicId | undefined;
  /**
   * The number to add to an offset in the current topic to get its position, which keeps rising if the topic
   * is recreated.
   */
  #base = 0;
  /** The lowest position that can be read. Earlier positions belong to a log that was deleted or truncated. */
  #floor = 0;
  /**
   * The position of the next record that is passed to the exclusive queues. Invariant: no position is used twice,
   * or a queue that remembers a position could deliver another queue's record.
   */
  #next = 0;
  #waiters: { readonly position: number; readonly resolve: () => void }[] = [];
  #wake: (() => void) | undefined;
  #usedMs = 0;
  readonly #warnings: ThrottledLogger;
  #failure: string | undefined;

  constructor(gateway: Gateway, listener: LogListener) {
    this.#gateway = gateway;
    this.#listener = listener;
    this.#warnings = new ThrottledLogger(gateway.ports, { intervalMs: logIntervalMs });
    gateway.node.signal.addEventListener("abort", () => this.#stop());
  }

  /** Why the topic cannot be read now, if that is known. */
  get failure(): string | undefined {
    return this.#failure;
  }

  /**
   * Starts reading the topic of exclusive queues. Once the call resolves, the listener gets every later
   * record.
   * @throws the signal's reason.
   */
  async open(signal: AbortSignal): Promise<void> {
    this.#gateway.node.signal.throwIfAborted();
    this.#usedMs = this.#gateway.ports.clock.monotonicMs();
    if (this.#running === undefined) {
      this.#running = new AbortController();
      void this.#run(this.#running.signal);
    }
    while (this.#topicId === undefined) await this.#reached(0, signal);
  }

  /**
   * Resolves once every record that was acknowledged before the call has been passed to this node's exclusive
   * queues.
   */
  async caughtUp(signal: AbortSignal): Promise<void> {
    for (;;) {
      const feed = this.#feed;
      const ends = feed && (await untilAborted(feed.ends(), signal).catch((error) => this.#failed(error)));
      if (ends !== undefined && feed === this.#feed) return this.#reached(this.#base + ends[0]!, signal);
      this.#gateway.node.signal.throwIfAborted();
      await sleep(this.#gateway.ports.clock, retryMs, signal);
    }
  }

  /** Returns the cached record or gap at a log position. If the result is undefined, call `load` and try again. */
  at(position: number): SharedRecord | LogGap | undefined {
    if (position < this.#floor) return new LogGap(this.#floor, "deletion of the topic");
    const offset = position - this.#base;
    const chunk = this.#feed?.partitions[0]?.chunkAt(offset);
    if (chunk === undefined) return undefined;
    const shared = chunk.records[chunk.indexOf(offset)];
    if (shared?.record.offset === offset) return shared;
    return new LogGap(this.#base + (shared?.record.offset ?? chunk.next), chunk.gap);
  }

  /**
   * Makes one attempt to read the record at a log position into the cache, and backs off if that fails. Never
   * rejects.
   */
  async load(position: number): Promise<void> {
    const { subscriptions, ports, node } = this.#gateway;
    const feed = this.#feed;
    if (feed !== undefined && !feed.isClosed) {
      const request = { feed, partition: feed.partitions[0]!, offset: position - this.#base };
      const error = await new Promise((resolve) => subscriptions.feeds.catchUp.request(holder, request, resolve));
      if (this.at(position) !== undefined) return;
      this.#failed(error ?? new Error("the partition is unavailable"));
    }
    await sleep(ports.clock, retryMs, node.signal).catch(() => {});
  }

  /** Wakes the loop that reads the topic of exclusive queues. Called when the topic has new records. */
  resume(): void {
    this.#wake?.();
  }

  #reached(position: number, signal: AbortSignal): Promise<void> {
    this.#gateway.node.signal.throwIfAborted();
    if (this.#topicId !== undefined && position <= this.#next) return Promise.resolve();
    return untilAborted(new Promise((resolve) => this.#waiters.push({ position, resolve })), signal);
  }

  #resolveWaiters(): void {
    if (this.#waiters.length === 0) return;
    for (const { position, resolve } of this.#waiters) if (position <= this.#next) resolve();
    this.#waiters = this.#waiters.filter(({ position }) => position > this.#next);
  }

  #tick(): void {
    const nowMs = this.#gateway.ports.clock.monotonicMs();
    if (this.#listener.isUsed()) this.#usedMs = nowMs;
    if (nowMs - this.#usedMs >= idleMs) this.#stop();
    else if (this.#feed?.isClosed) this.resume();
  }

  #stop(): void {
    this.#running?.abort();
    this.#running = this.#feed = this.#topicId = undefined;
    this.resume();
    for (const { resolve } of this.#waiters.splice(0)) resolve();
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { subscriptions, busTopics, ports } = this.#gateway;
    using _following = subscriptions.feeds.follow(() => this.#tick());
    while (!signal.aborted) {
      try {
        const topic = await untilAborted(busTopics.ensure(exclusiveTopic, commonTopicConfig), signal);
        using lease = subscriptions.feeds.use(holder, exclusiveTopic, topic);
        const [end] = await untilAborted(lease.feed.ends(), signal);
        signal.throwIfAborted();
        this.#attach(lease.feed, end!);
        await this.#follow(lease.feed, signal);
      } catch (error) {
        if (error instanceof InvariantError) throw error;
        if (!signal.aborted) this.#failed(error);
      }
      if (signal.aborted) return;
      this.#feed = undefined;
      await sleep(ports.clock, retryMs, signal).catch(() => {});
    }
  }

  #attach(feed: Feed, end: number): void {
    const { topicId } = feed.reader;
    const isRecreated = this.#topicId !== undefined && topicId !== this.#topicId;
    if (topicId !== this.#topicId || this.#base + end < this.#next) {
      this.#floor = this.#next;
      this.#base = this.#next - (isRecreated ? 0 : end);
      for (const { resolve } of this.#waiters.splice(0)) resolve();
    }
    this.#topicId = topicId;
    this.#feed = feed;
    this.#failure = undefined;
  }

  async #follow(feed: Feed, signal: AbortSignal): Promise<void> {
    const partition = feed.partitions[0]!;
    const { clock } = this.#gateway.ports;
    let slicer = new TimeSlicer(clock);
    for (let work = 0; !signal.aborted && !feed.isClosed;) {
      const found = this.at(this.#next);
      if (found === undefined) {
        this.#resolveWaiters();
        const offset = this.#next - this.#base;
        if (offset < partition.head) await this.load(this.#next);
        else await this.#waitFor(feed, offset);
        slicer = new TimeSlicer(clock);
      } else if (found instanceof LogGap) {
        this.#next = found.next;
        if (found.cause !== undefined) this.#listener.skipped(found.cause);
      } else {
        const ids = targetsOf(found.record);
        for (let at = 0; at === 0 || at < ids.length; at += 1) {
          if (at < ids.length) this.#listener.arrived(ids[at]!, found, this.#next);
          if (++work % 16 !== 0 || !slicer.shouldYield) continue;
          this.#resolveWaiters();
          await slicer.yieldNow();
        }
        this.#next += 1;
      }
    }
    if (feed.failure !== undefined) throw feed.failure;
  }

  #waitFor(feed: Feed, offset: number): Promise<void> {
    this.#failure = undefined;
    return new Promise((resolve) => {
      this.#wake = resolve;
      feed.wait(this);
      feed.want(feed.partitions[0]!, offset);
    });
  }

  #failed(error: unknown): undefined {
    const isRepeated = this.#failure !== undefined;
    this.#failure = failureOf(error).message;
    if (!isRepeated) return;
    this.#warnings.warn("exclusive queues are waiting for their topic", {
      topic: exclusiveTopic,
      cause: this.#failure,
    });
  }
}
