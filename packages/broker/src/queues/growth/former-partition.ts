// What a queue partition knows of another partition that may hold its keys, and the polling for more.

import type { HeldKeys } from "@varve/api";
import { failureOf, type Offset } from "@varve/model";
import type { FormerPlace } from "@varve/record";
import { anySignal, type Timer } from "@varve/runtime";
import type { QueueContext, QueuePlace } from "../queue-context.ts";

const queryKeysMax = 20_000;
const pollMsMin = 20;
const pollMsMax = 1_000;

/**
 * The jobs of another partition below one of its growth points, or those that have started. While keys are
 * `awaited`, this polls that partition's leader. It stores nothing, so the next load of the queue asks again.
 */
export class FormerPartition {
  readonly partition: number;
  /** As `HeldKeysQuery.endOffset`. */
  readonly end: Offset;
  /** The hashes of the keys that have parked jobs, in the order in which to ask about them. */
  readonly awaited: Set<number> = new Set();
  /** By key hash, the monotonic time until which the key is free. Entries may be deleted at any time. */
  readonly free: Map<number, number> = new Map();
  /** The monotonic time since which `awaited` has not been empty. */
  waitingSinceMs = 0;
  /** Why the last query failed, if it did. */
  failure: string | undefined;
  /** Whether an awaited key has had no response yet. */
  hasNewKeys = false;
  readonly #context: QueueContext;
  readonly #place: QueuePlace;
  readonly #onFreed: (keyHashes: readonly number[]) => void;
  /** The monotonic time until which every key is free; Infinity once the jobs are all finished. */
  #allFreeUntilMs = 0;
  /** The timer of the next query. Undefined during a query, and while no key is awaited. */
  #timer: Timer | undefined;
  /** During a query, the keys for which its response is out of date. */
  #forgotten: Set<number> | undefined;
  #pollMs = 0;

  /** @param place the waiting queue partition. Polling ends when its signal aborts. */
  constructor(
    context: QueueContext,
    place: QueuePlace,
    { partition, end }: FormerPlace,
    onFreed: (keyHashes: readonly number[]) => void,
  ) {
    this.partition = partition;
    this.#context = context;
    this.#place = place;
    this.end = end;
    this.#onFreed = onFreed;
  }

  isFree(keyHash: number, nowMs: number): boolean {
    return nowMs < this.#allFreeUntilMs || nowMs < (this.free.get(keyHash) ?? 0);
  }

  /** Asks about a key until it is free, and then passes it to `onFreed`. */
  await(keyHash: number, nowMs: number): void {
    if (this.awaited.has(keyHash)) return;
    if (this.awaited.size === 0) this.waitingSinceMs = nowMs;
    this.awaited.add(keyHash);
    this.hasNewKeys = true;
    if (this.#pollMs === 0 && this.#timer !== undefined) return;
    // The key may well be free, so it does not wait out the backoff of the others.
    this.#pollMs = 0;
    this.#schedule();
  }

  /** Stops taking a key for free because of an earlier query. */
  forget(keyHash: number): void {
    this.free.delete(keyHash);
    this.#forgotten?.add(keyHash);
    // Even jobs that were all finished may have been reopened.
    this.#allFreeUntilMs = 0;
  }

  /** Ends the polling, and drops the response of a query in flight. */
  stop(): void {
    this.awaited.clear();
    this.#timer?.cancel();
  }

  #schedule(): void {
    if (this.#forgotten !== undefined || this.awaited.size === 0) return;
    this.#timer?.cancel();
    this.#timer = this.#context.broker.clock.setTimer(this.#pollMs, () => void this.#poll());
  }

  async #poll(): Promise<void> {
    const { clock } = this.#context.broker;
    this.#timer = undefined;
    const forgotten = new Set<number>();
    this.#forgotten = forgotten;
    this.#pollMs = Math.min(Math.max(2 * this.#pollMs, pollMsMin), pollMsMax);
    const keyHashes = [...this.awaited].slice(0, queryKeysMax);
    const sentMs = clock.monotonicMs();
    const { isFinished, allFreeMs, freeMs } = await this.#ask(keyHashes);
    this.#forgotten = undefined;
    if (this.awaited.size === 0) return;
    const nowMs = clock.monotonicMs();
    this.#allFreeUntilMs = isFinished ? Number.POSITIVE_INFINITY : sentMs + (forgotten.size > 0 ? 0 : allFreeMs);
    if (isFinished) this.free.clear();
    for (const [at, keyHash] of keyHashes.entries()) {
      const untilMs = sentMs + (freeMs[at] ?? 0);
      if (!isFinished && untilMs > nowMs && !forgotten.has(keyHash)) this.free.set(keyHash, untilMs);
      // The keys that were not in this query come first in the next.
      this.awaited.delete(keyHash);
      this.awaited.add(keyHash);
    }
    const freed = [...this.awaited].filter((keyHash) => this.isFree(keyHash, nowMs));
    for (const keyHash of freed) this.awaited.delete(keyHash);
    this.hasNewKeys = this.#pollMs === 0 && this.awaited.size > 0;
    if (freed.length > 0) {
      this.#pollMs = Math.min(this.#pollMs, pollMsMin);
      this.#onFreed(freed);
    }
    this.#schedule();
  }

  async #ask(keyHashes: readonly number[]): Promise<HeldKeys> {
    const { router } = this.#context;
    const { groupId, partition } = this.#place;
    const id = { topicId: partition.id.topicId, partition: this.partition };
    const signal = anySignal([this.#place.signal]);
    const query = { groupId, id, endOffset: this.end, keyHashes };
    try {
      const held = await router.toLeader(id, signal, (peer, within) => peer.heldKeys(query, within));
      this.failure = undefined;
      return held;
    } catch (error) {
      const { code, message } = failureOf(error);
      // No job has started in a partition that no worker has read.
      const unreadMs = code === "GROUP_ID_NOT_FOUND" ? Number.POSITIVE_INFINITY : 0;
      this.failure = code === "GROUP_ID_NOT_FOUND" ? "no worker has read that partition yet" : message;
      if (this.end === 0) return { isFinished: false, allFreeMs: 0, freeMs: keyHashes.map(() => unreadMs) };
    }
    // A partition that is down holds up no key if the coordinator knows that its jobs were finished.
    const stored = async () => router.readers(router.shardOf(groupId), id, signal, true);
    const readers = await stored().catch((error) => void failureOf(error));
    const isFinished = readers?.some((reader) => reader.groupId === groupId && reader.startOffset >= this.end);
    return { isFinished: isFinished === true, allFreeMs: 0, freeMs: [] };
  }
}
