// The locks of one partition and their deadlines, in monotonic time.

interface Lock {
  /** The hash of the member id. */
  readonly owner: number;
  readonly durationMs: number;
  deadlineMs: number;
  /** The job was delivered as a suspect without neighbours. Like `isLeaving`, it is not stored. */
  readonly isAlone: boolean;
  /** The last renewal said that the worker is shutting down. */
  isLeaving: boolean;
}

/** Expiry scans all locks, so it runs at most this often. */
const scanIntervalMs = 20;

export class Locks {
  readonly #locks = new Map<number, Lock>();
  #nextScanMs = Number.POSITIVE_INFINITY;

  get size(): number {
    return this.#locks.size;
  }

  /** When `expired` should next be called. */
  get nextScanMs(): number {
    return this.#nextScanMs;
  }

  ownerOf(offset: number): number | undefined {
    return this.#locks.get(offset)?.owner;
  }

  get(offset: number): Readonly<Lock> | undefined {
    return this.#locks.get(offset);
  }

  ownedBy(owner: number): number[] {
    return [...this.#locks].flatMap(([offset, lock]) => (lock.owner === owner ? [offset] : []));
  }

  add(offset: number, owner: number, durationMs: number, nowMs: number, isAlone = false): void {
    this.#locks.set(offset, { owner, durationMs, deadlineMs: nowMs + durationMs, isAlone, isLeaving: false });
    this.#nextScanMs = Math.min(this.#nextScanMs, nowMs + durationMs);
  }

  /** Keeps the duration that the worker was told, even if the group's setting has changed. */
  renew(offset: number, nowMs: number, isLeaving: boolean): void {
    const lock = this.#locks.get(offset)!;
    lock.deadlineMs = nowMs + lock.durationMs;
    lock.isLeaving = isLeaving;
  }

  delete(offset: number): void {
    this.#locks.delete(offset);
  }

  /** The caller must delete these locks. */
  expired(nowMs: number): number[] {
    const offsets: number[] = [];
    if (nowMs < this.#nextScanMs) return offsets;
    let nextMs = Number.POSITIVE_INFINITY;
    for (const [offset, { deadlineMs }] of this.#locks) {
      if (deadlineMs <= nowMs) offsets.push(offset);
      else nextMs = Math.min(nextMs, deadlineMs);
    }
    this.#nextScanMs = Math.max(nextMs, nowMs + scanIntervalMs);
    return offsets;
  }
}
