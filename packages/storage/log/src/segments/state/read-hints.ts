// Remembers where recent reads ended, so that sequential readers skip the index lookup.

import type { Offset } from "@varve/model";

/** How many read positions each log remembers. Each sequential reader uses one. */
const readHintsMax = 16;

export class ReadHints {
  readonly #offsets: number[] = [];
  readonly #bytes: number[] = [];
  #next = 0;

  /**
   * Records that `offset` is at position `bytes` of its segment, replacing the reader's hint for
   * `from`.
   */
  note(from: Offset, offset: Offset, bytes: number): void {
    let slot = this.#offsets.indexOf(from);
    if (slot < 0) {
      slot = this.#next;
      this.#next = (slot + 1) % readHintsMax;
    }
    this.#offsets[slot] = offset;
    this.#bytes[slot] = bytes;
  }

  /** The byte position of `offset` in its segment, if a recent read ended there. */
  at(offset: Offset): number | undefined {
    const slot = this.#offsets.indexOf(offset);
    return slot < 0 ? undefined : this.#bytes[slot];
  }

  clear(): void {
    this.#offsets.fill(-1);
  }
}
