// The deliveries within the window of a rate limit per key. They are stored with the locks, so the limit
// holds across a change of leader.

import type { QueueStateBlock } from "@varve/api";
import { addCount } from "@varve/model";
import { keyWindowDeliveriesMax } from "../limits.ts";
import { BlockLog } from "./block-log.ts";

const field = { time: 0, keyHash: 8 };
const entryBytes = 12;
const blockEntries = 128;
const stepEntries = 4_096;
/**
 * Marks a stored delivery as no longer counting against its key's rate limit. It overwrites the
 * delivery's key hash.
 */
const refunded = 0;

/** The sliding window of the rate limit per key. It is stored, or each new leader would allow a fresh burst. */
export class KeyWindow {
  /** The Unix time and key hash of each delivery in the rate limit's window, oldest first. */
  readonly log: BlockLog = new BlockLog(2, entryBytes, blockEntries);
  /** The length of the rate limit's sliding window, or 0 if the queue has no rate limit per key. */
  intervalMs = 0;
  readonly #counts = new Map<number, number>();

  get isFull(): boolean {
    return this.log.size >= keyWindowDeliveriesMax;
  }

  /**
   * The Unix time at which the oldest delivery stops counting against the rate limit; Infinity if there
   * is none.
   */
  get nextExpiryMs(): number {
    return this.log.size === 0 ? Number.POSITIVE_INFINITY : this.#timeOf(this.log.start) + this.intervalMs;
  }

  countOf(keyHash: number): number {
    return this.#counts.get(keyHash) ?? 0;
  }

  /**
   * Counts a delivery against its key's rate limit.
   * @returns the delivery's number, for `refund`.
   */
  add(keyHash: number, nowMs: number): number {
    const entry = this.log.append();
    const view = this.log.viewOf(entry);
    view.setFloat64(this.log.positionOf(entry) + field.time, nowMs);
    view.setInt32(this.log.positionOf(entry) + field.keyHash, keyHash);
    addCount(this.#counts, keyHash, 1);
    return entry;
  }

  refund(entry: number): void {
    if (entry < this.log.start) return;
    this.#count(entry, -1);
    this.log.viewOf(entry).setInt32(this.log.positionOf(entry) + field.keyHash, refunded);
    this.log.touch(entry);
  }

  /**
   * Drops a bounded number of deliveries that are older than the rate limit's interval, and reports each
   * one's key.
   */
  advance(nowMs: number, onExpiry: (keyHash: number) => void): void {
    const { log } = this;
    // After a step back of the clock, deliveries from the future count from now.
    for (let entry = log.end - 1; entry >= log.start && this.#timeOf(entry) > nowMs; entry -= 1)
      log.viewOf(entry).setFloat64(log.positionOf(entry) + field.time, nowMs);
    for (let step = 0; step < stepEntries && this.nextExpiryMs <= nowMs; step += 1) {
      const keyHash = this.#count(log.start, -1);
      log.dropBefore(log.start + 1);
      onExpiry(keyHash);
    }
  }

  restore(block: QueueStateBlock): void {
    const { start, end } = this.log;
    this.log.restore(block);
    if (this.log.start !== start) this.#counts.clear();
    for (let entry = Math.max(end, this.log.start); entry < this.log.end; entry += 1) this.#count(entry, 1);
  }

  /**
   * Adds `change` to a key's count of deliveries in the rate limit's window, and returns the key's hash.
   * @param entry the sequence number of a delivery of that key. A delivery that was refunded changes no
   *   count.
   */
  #count(entry: number, change: number): number {
    const keyHash = this.log.viewOf(entry).getInt32(this.log.positionOf(entry) + field.keyHash);
    if (keyHash !== refunded) addCount(this.#counts, keyHash, change);
    return keyHash;
  }

  #timeOf(entry: number): number {
    return this.log.viewOf(entry).getFloat64(this.log.positionOf(entry) + field.time);
  }
}
