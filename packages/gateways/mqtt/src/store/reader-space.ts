// Decides how much memory a node's readers for absent sessions may take.

import type { Clock, StateMemory } from "@varve/runtime";

/** The most filter levels that one node follows at a time. The last session to start may exceed it. */
export const followedLevelsMax = 250_000;
/** The heap of the readers on a large node, and what they may take even if the budget is full. */
const followedBytesMax = 335_544_320;
const followedBytesMin = 1_048_576;
/** Readers start in this share of their memory, and the rest is for the messages that they find. */
const startingShare = 0.75;
/** Under memory pressure, the readers keep this share of their memory each second. */
const keptShare = 0.75;
/** They then regain their whole limit in this time. */
const regainMs = 600_000;

export interface Size {
  /** An estimate of the heap. */
  readonly bytes: number;
  readonly levels: number;
}

export class ReaderSpace {
  /** The heap of the running readers. */
  bytes = 0;
  #levels = 0;
  readonly #memory: StateMemory;
  readonly #clock: Clock;
  readonly #bytesLimit: number;
  /** What the readers may take now. It falls below the limit under memory pressure. */
  #bytesMax: number;
  #resizedAtMs = 0;

  constructor(memory: StateMemory, clock: Clock) {
    this.#memory = memory;
    this.#clock = clock;
    this.#bytesLimit = Math.max(followedBytesMin / startingShare, memory.sheddableBytes(followedBytesMax));
    this.#bytesMax = this.#bytesLimit;
  }

  /** The heap within which readers start. */
  get startingBytesMax(): number {
    const budgetBytes = this.bytes + this.#memory.spareBytes("lasting");
    return Math.max(followedBytesMin, Math.min(startingShare * this.#bytesMax, budgetBytes));
  }

  /** Whether some turns should end once they have caught up. */
  get isExceeded(): boolean {
    return this.bytes > this.startingBytesMax;
  }

  /** Whether some turns must end at once. */
  get isFull(): boolean {
    return this.bytes > this.#bytesMax;
  }

  fits({ bytes }: Size): boolean {
    return this.#levels < followedLevelsMax && this.bytes + bytes <= this.startingBytesMax;
  }

  /** Whether the budget could hold the reader for one turn, if no other ran. */
  fitsAlone({ bytes }: Size): boolean {
    return bytes <= followedBytesMin || bytes <= this.bytes + this.#memory.spareBytes("brief");
  }

  /** How much has to be released for these readers to fit. */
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

  /** Counts more heap for a running reader. @returns false if it must stop growing. */
  grow(bytes: number): boolean {
    this.bytes += bytes;
    return !this.isFull;
  }

  shrink(): void {
    this.#bytesMax = Math.max(followedBytesMin / startingShare, keptShare * Math.min(this.#bytesMax, this.bytes));
    this.#resizedAtMs = this.#clock.monotonicMs();
  }

  regain(): void {
    const nowMs = this.#clock.monotonicMs();
    const regainedBytes = (this.#bytesLimit * (nowMs - this.#resizedAtMs)) / regainMs;
    this.#bytesMax = Math.min(this.#bytesLimit, this.#bytesMax + regainedBytes);
    this.#resizedAtMs = nowMs;
  }
}
