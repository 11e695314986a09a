// The locks of one partition and their deadlines, in monotonic time.

import { OffsetMap } from "./offset-map.ts";

/** Shared by the jobs that were locked together. */
export interface Lock {
  /** The hash of the member id. */
  readonly owner: number;
  readonly durationMs: number;
  readonly deadlineMs: number;
  /** The job was delivered as a suspect without neighbours. Like `isLeaving`, it is not stored. */
  readonly isAlone: boolean;
  /** The last renewal said that the worker is shutting down. */
  readonly isLeaving: boolean;
}

/** Expiry scans all locks, so it runs at most this often. */
const scanIntervalMs = 20;

export class Locks {
  readonly #locks = new OffsetMap<Lock>();
  #lastAdded: Lock | undefined;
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

  get(offset: number): Lock | undefined {
    return this.#locks.get(offset);
  }

  ownedBy(owner: number): number[] {
    const offsets: number[] = [];
    this.#locks.forEach((lock, offset) => {
      if (lock.owner === owner) offsets.push(offset);
    });
    return offsets;
  }

  add(offset: number, owner: number, durationMs: number, nowMs: number, isAlone = false): void {
    const deadlineMs = nowMs + durationMs;
    const last = this.#lastAdded;
    const isSame =
      last?.owner === owner &&
      last.durationMs === durationMs &&
      last.deadlineMs === deadlineMs &&
      last.isAlone === isAlone;
    this.#lastAdded = isSame ? last : { owner, durationMs, deadlineMs, isAlone, isLeaving: false };
    this.#locks.set(offset, this.#lastAdded);
    this.#nextScanMs = Math.min(this.#nextScanMs, deadlineMs);
  }

  /** Keeps the duration that the worker was told, even if the group's setting has changed. */
  renew(offset: number, nowMs: number, isLeaving: boolean): void {
    const lock = this.#locks.get(offset)!;
    this.#locks.set(offset, { ...lock, deadlineMs: nowMs + lock.durationMs, isLeaving });
  }

  delete(offset: number): void {
    this.#locks.delete(offset);
  }

  /** The caller must delete these locks. */
  expired(nowMs: number): number[] {
    const offsets: number[] = [];
    if (nowMs < this.#nextScanMs) return offsets;
    let nextMs = Number.POSITIVE_INFINITY;
    this.#locks.forEach(({ deadlineMs }, offset) => {
      if (deadlineMs <= nowMs) offsets.push(offset);
      else nextMs = Math.min(nextMs, deadlineMs);
    });
    this.#nextScanMs = Math.max(nextMs, nowMs + scanIntervalMs);
    return offsets;
  }
}
