// The deliveries within the window of a rate limit per key. They are stored with the locks, so the limit
// holds across a change of leader.

import type { QueueStateBlock } from "@varve/api";
import { keyWindowDeliveriesMax } from "../limits.ts";
import { BlockLog } from "./block-log.ts";
import { addCount } from "./counts.ts";

const field = { time: 0, keyHash: 8 };
const entryBytes = 12;
const blockEntries = 128;
const stepEntries = 4_096;
/** The key hash of a delivery that was taken back. */
const refunded = 0;

export class KeyWindow {
  /** Its times ascend. */
  readonly log: BlockLog = new BlockLog(2, entryBytes, blockEntries);
  /** 0 without a limit. */
  intervalMs = 0;
  readonly #counts = new Map<number, number>();

  get isFull(): boolean {
    return this.log.size >= keyWindowDeliveriesMax;
  }

  /** When the next delivery leaves the window; Infinity if it is empty. */
  get nextExpiryMs(): number {
    return this.log.size === 0 ? Number.POSITIVE_INFINITY : this.#timeOf(this.log.start) + this.intervalMs;
  }

  countOf(keyHash: number): number {
    return this.#counts.get(keyHash) ?? 0;
  }

  /** @returns the delivery's number, for `refund`. */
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

  /** Drops up to a step's worth of deliveries that have left the window, and reports the key of each. */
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

  /** @returns the entry's key hash. */
  #count(entry: number, change: number): number {
    const keyHash = this.log.viewOf(entry).getInt32(this.log.positionOf(entry) + field.keyHash);
    if (keyHash !== refunded) addCount(this.#counts, keyHash, change);
    return keyHash;
  }

  #timeOf(entry: number): number {
    return this.log.viewOf(entry).getFloat64(this.log.positionOf(entry) + field.time);
  }
}
