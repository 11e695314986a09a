// Decides how much memory a node may use for reading the log on behalf of offline sessions.

import type { Clock, StateMemory } from "@varve/runtime";

/**
 * The most filter levels of all offline sessions that one node reads for at a time. The last session to start may
 * exceed it.
 */
export const followedLevelsMax = 250_000;
/** The most heap that the readers of offline sessions take on a large node. */
const followedBytesMax = 335_544_320;
const followedBytesMin = 1_048_576;
/**
 * The fraction of the memory for offline sessions' log readers up to which new readers start. The rest is for the
 * messages that they find.
 */
const startingShare = 0.75;
/** How long the log readers of offline sessions take to regain their whole memory limit after memory pressure. */
const regainMs = 600_000;

export interface Size {
  /** The estimated heap of an offline session's reader. */
  readonly bytes: number;
  readonly levels: number;
}

export class ReaderSpace {
  /** The heap that the running log readers of offline sessions take. */
  bytes = 0;
  #levels = 0;
  readonly #memory: StateMemory;
  readonly #clock: Clock;
  readonly #bytesLimit: number;
  /**
   * The current heap limit for the log readers of offline sessions. It falls below the configured limit under
   * memory pressure.
   */
  #bytesMax: number;
  #resizedAtMs = 0;

  constructor(memory: StateMemory, clock: Clock) {
    this.#memory = memory;
    this.#clock = clock;
    this.#bytesLimit = Math.max(followedBytesMin / startingShare, memory.sheddableBytes(followedBytesMax));
    this.#bytesMax = this.#bytesLimit;
  }

  /** The heap limit below which the node starts further log readers for offline sessions. */
  get startingBytesMax(): number {
    const budgetBytes = this.bytes + this.#memory.spareBytes("lasting");
    return Math.max(followedBytesMin, Math.min(startingShare * this.#bytesMax, budgetBytes));
  }

  /** Whether the log readers of offline sessions take so much memory that some should stop once they have caught up. */
  get isExceeded(): boolean {
    return this.bytes > this.startingBytesMax;
  }

  /** Whether the log readers of offline sessions take so much memory that some must stop at once. */
  get isFull(): boolean {
    return this.bytes > this.#bytesMax;
  }

  fits({ bytes }: Size): boolean {
    return this.#levels < followedLevelsMax && this.bytes + bytes <= this.startingBytesMax;
  }

  /** Whether the node has memory for an offline session's log reader of this size, if no other such reader ran. */
  fitsAlone({ bytes }: Size): boolean {
    return bytes <= followedBytesMin || bytes <= this.bytes + this.#memory.spareBytes("brief");
  }

  /** The heap and filter levels that must be freed before offline sessions' readers of this size fit. */
  excessWith({ bytes, levels }: Size): { bytes: number; levels: number } {
    return {
      bytes: this.bytes + bytes - this.startingBytesMax,
      levels: levels === 0 ? 0 : this.#levels + levels - followedLevelsMax,
    };
  }

  take({ bytes, levels }: Size): void {
    this.bytes += bytes;
    this.#levels += levels;
  }

  release({ bytes, levels }: Size): void {
    this.bytes -= bytes;
    this.#levels -= levels;
  }

  /**
   * Charges more heap to an offline session's running log reader.
   * @returns false if it must stop growing.
   */
  grow(bytes: number): boolean {
    this.bytes += bytes;
    return !this.isFull;
  }

  /** Lowers the readers' limit by up to `bytes` below what they take. @returns the bytes that must now be freed. */
  shrink(bytes: number): number {
    this.#bytesMax = Math.max(followedBytesMin / startingShare, Math.min(this.#bytesMax, this.bytes - bytes));
    this.#resizedAtMs = this.#clock.monotonicMs();
    return Math.max(0, this.bytes - this.#bytesMax);
  }

  regain(): void {
    const nowMs = this.#clock.monotonicMs();
    const regainedBytes = (this.#bytesLimit * (nowMs - this.#resizedAtMs)) / regainMs;
    this.#bytesMax = Math.min(this.#bytesLimit, this.#bytesMax + regainedBytes);
    this.#resizedAtMs = nowMs;
  }
}
