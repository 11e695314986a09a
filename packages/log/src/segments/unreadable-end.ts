// A place from which the disk gives back nothing up to the log's end. That may be a disk that is out of order for a moment, so no range goes
// offline for it and every read tries again. Where it lasts, the log counts as damaged, and is copied anew if others have it.

/** The same place has failed for so long, and was not read in between. Well below the 30 s that a client gives a request. */
export const unreadableMsMax = 10_000;

export class UnreadableEnd {
  #place: { readonly offset: number; readonly sinceMs: number; lasts: boolean } | undefined;

  get lasts(): boolean {
    return this.#place?.lasts === true;
  }

  /** Nothing could be read from `offset` on. @param nowMs monotonic. @returns whether it is news that this lasts. */
  failed(offset: number, nowMs: number): boolean {
    if (this.lasts) return false;
    if (this.#place?.offset !== offset) this.#place = { offset, sinceMs: nowMs, lasts: false };
    this.#place.lasts = nowMs - this.#place.sinceMs >= unreadableMsMax;
    return this.lasts;
  }

  /** The offsets in [from, end) were read from the disk, or are not in the log any more. */
  forget(from: number, end: number): void {
    if (this.#place !== undefined && from <= this.#place.offset && this.#place.offset < end) this.#place = undefined;
  }
}
