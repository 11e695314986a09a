// The paused keys of a queue partition, by their hashes.

import { parsePausedKeys } from "@varve/model";
import { hashText } from "./hash.ts";

export class KeyPauses {
  /** When the next pause ends, in Unix milliseconds; Infinity if none ends by itself. */
  nextEndMs: number = Number.POSITIVE_INFINITY;
  /**
   * Whether any key has been paused since the queue was loaded, which turns on the checks per key. It
   * stays true after the pauses end, because turning these checks off or on takes a pass over every job.
   */
  isUsed = false;
  readonly #onResumed: (keyHash: number) => void;
  #endsMs = new Map<number, number>();

  constructor(onResumed: (keyHash: number) => void) {
    this.#onResumed = onResumed;
  }

  has(keyHash: number): boolean {
    return this.#endsMs.has(keyHash);
  }

  /** Applies a value of `share.paused.keys`. */
  configure(setting: string): void {
    const endsMs = new Map<number, number>();
    for (const [key, endMs] of parsePausedKeys(setting))
      endsMs.set(hashText(key), Math.max(endMs, endsMs.get(hashText(key)) ?? 0));
    this.isUsed ||= endsMs.size > 0;
    this.#replace(endsMs);
  }

  /** Ends the pauses whose time has come. */
  advance(nowMs: number): void {
    if (this.nextEndMs <= nowMs) this.#replace(new Map([...this.#endsMs].filter(([, endMs]) => endMs > nowMs)));
  }

  #replace(endsMs: Map<number, number>): void {
    const before = this.#endsMs;
    this.#endsMs = endsMs;
    this.nextEndMs = Math.min(...endsMs.values());
    for (const keyHash of before.keys()) if (!endsMs.has(keyHash)) this.#onResumed(keyHash);
  }
}
