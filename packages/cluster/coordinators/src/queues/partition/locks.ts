// The locks of one partition and their deadlines, in monotonic time.

import { reservationLeaseMs } from "../limits.ts";
import type { Instant } from "./instant.ts";
import { OffsetMap } from "./offset-map.ts";

/** A worker's exclusive right to a job until a deadline. Jobs that were locked together share one object. */
export interface Lock {
  /** The hash of the member id that holds the lock, or `unknownOwner`. */
  readonly owner: number;
  readonly durationMs: number;
  readonly deadlineMs: number;
  /**
   * The lock's deadline in Unix time, if the worker chose the duration. It is stored, so a new leader
   * keeps it.
   */
  readonly wallDeadlineMs: number | undefined;
  /**
   * The Unix time at which the lock expires unless it is renewed. It is set only if the worker may be
   * dead, so that a change of leader does not restart the lock's duration.
   */
  readonly orphanedUntilMs: number | undefined;
  /**
   * Whether the worker runs no other job beside the locked job. If the lock then expires, the job is
   * blamed for crashing the worker. Kept only in memory.
   */
  readonly isAlone: boolean;
  /**
   * Whether the last renewal said that the worker is shutting down, so that an expiry costs the job no
   * attempt.
   */
  readonly isLeaving: boolean;
  /**
   * Whether the worker has completed the job, but the job waits for an earlier job of its key to finish.
   * Such a lock does not expire.
   */
  readonly isAccepted: boolean;
}

/** The shortest time between two searches for expired locks. Each search visits all locks of the partition. */
const scanIntervalMs = 20;
const scannedLocksPerMs = 500;

/** Creates a lock that starts now. It lasts `chosenMs` if the worker chose a duration, and otherwise `groupMs`. */
export function newLock(owner: number, groupMs: number, chosenMs: number | undefined, now: Instant): Lock {
  const durationMs = chosenMs ?? groupMs;
  const wallDeadlineMs = chosenMs === undefined ? undefined : now.wallMs + chosenMs;
  const deadlineMs = now.monotonicMs + durationMs;
  return {
    owner,
    durationMs,
    deadlineMs,
    wallDeadlineMs,
    orphanedUntilMs: undefined,
    isAlone: false,
    isLeaving: false,
    isAccepted: false,
  };
}

export function acceptedLock(owner: number): Lock {
  const times = { durationMs: 0, deadlineMs: Number.POSITIVE_INFINITY, wallDeadlineMs: undefined };
  return { owner, ...times, orphanedUntilMs: undefined, isAlone: false, isLeaving: false, isAccepted: true };
}

/**
 * The owner of a lock whose worker is not known, so that any worker may acknowledge it. No member id
 * hashes to 0.
 */
export const unknownOwner = 0;

/**
 * Creates the lock for a job that the previous leader may have delivered without storing a lock. That
 * leader can go on delivering for `reservationLeaseMs` after it is deposed, so the lock lasts that much
 * longer than usual.
 */
export function reservedLock(groupMs: number, now: Instant, owner: number = unknownOwner): Lock {
  const lock = newLock(owner, groupMs, undefined, now);
  return { ...lock, deadlineMs: lock.deadlineMs + reservationLeaseMs };
}

/**
 * Returns a copy of a lock whose worker may be gone, with a deadline (`untilMs`, Unix time) that later
 * leaders do not extend. The copy lasts at least `reservationLeaseMs` from now, in case a deposed leader
 * is still delivering, but never longer than `lock`.
 */
export function orphanedLock(lock: Lock, untilMs: number, now: Instant): Lock {
  const leftMs = Math.max(untilMs - now.wallMs, reservationLeaseMs);
  return { ...lock, deadlineMs: Math.min(lock.deadlineMs, now.monotonicMs + leftMs), orphanedUntilMs: untilMs };
}

/**
 * The locks of a queue partition, by offset. A lock ends at its deadline, unless it is tied to its
 * owner's connection, or its job is accepted and waits for an earlier job. A new leader normally restarts
 * each lock. An *orphaned* lock, whose worker may be gone, has a stored deadline instead, so that
 * repeated elections cannot strand its job.
 */
export class Locks {
  readonly #locks = new OffsetMap<Lock>();
  #nextScanMs = Number.POSITIVE_INFINITY;

  get size(): number {
    return this.#locks.size;
  }

  /** The monotonic time at which to call `expired` next; Infinity if no lock can expire. */
  get nextScanMs(): number {
    return this.#nextScanMs;
  }

  ownerOf(offset: number): number | undefined {
    return this.#locks.get(offset)?.owner;
  }

  get(offset: number): Lock | undefined {
    return this.#locks.get(offset);
  }

  /** The offsets of the jobs that `owner` has locked, or of all locked jobs if `owner` is undefined. */
  ownedBy(owner: number | undefined): number[] {
    const offsets: number[] = [];
    this.#locks.forEach((lock, offset) => {
      if (owner === undefined || lock.owner === owner) offsets.push(offset);
    });
    return offsets;
  }

  add(offset: number, lock: Lock): void {
    this.#locks.set(offset, lock);
    this.#nextScanMs = Math.min(this.#nextScanMs, lock.deadlineMs);
  }

  /**
   * Restarts an existing lock, for `chosenMs` if given. Otherwise the lock keeps the duration that its
   * worker was told, even if the group's setting has changed since.
   */
  renew(offset: number, now: Instant, isLeaving: boolean, chosenMs: number | undefined): void {
    const { owner, durationMs, wallDeadlineMs, isAlone, isAccepted } = this.#locks.get(offset)!;
    if (isAccepted) return;
    const ownMs = chosenMs ?? (wallDeadlineMs === undefined ? undefined : durationMs);
    this.add(offset, { ...newLock(owner, durationMs, ownMs, now), isAlone, isLeaving });
  }

  delete(offset: number): void {
    this.#locks.delete(offset);
  }

  /**
   * Makes each lock of one member (`owner` is the hash of its id) expire its full duration plus `extraMs`
   * from now.
   */
  restart(owner: number, nowMs: number, extraMs: number): void {
    for (const offset of this.ownedBy(owner)) {
      const lock = this.#locks.get(offset)!;
      if (!lock.isAccepted) this.add(offset, { ...lock, deadlineMs: nowMs + lock.durationMs + extraMs });
    }
  }

  /**
   * Removes the fixed deadlines that a member's locks got when the member seemed to be gone (`orphan`).
   * Call when it turns out to be alive.
   * @returns the offsets of the changed locks.
   */
  adopt(owner: number): number[] {
    const offsets = this.ownedBy(owner).filter((offset) => this.#locks.get(offset)!.orphanedUntilMs !== undefined);
    for (const offset of offsets) this.add(offset, { ...this.#locks.get(offset)!, orphanedUntilMs: undefined });
    return offsets;
  }

  /**
   * Gives the locks of an owner that may be gone a fixed deadline, which later leaders keep: one lock
   * duration after `goneAtMs` (monotonic), unless they end sooner.
   * @param owner undefined for the locks of all owners.
   * @returns the offsets of the changed locks.
   */
  orphan(owner: number | undefined, goneAtMs: number, now: Instant): number[] {
    return this.ownedBy(owner).filter((offset) => {
      const lock = this.#locks.get(offset)!;
      if (lock.isAccepted || (lock.wallDeadlineMs ?? lock.orphanedUntilMs) !== undefined) return false;
      const leftMs = Math.min(lock.deadlineMs, goneAtMs + lock.durationMs) - now.monotonicMs;
      this.add(offset, orphanedLock(lock, now.wallMs + leftMs, now));
      return true;
    });
  }

  /**
   * Returns the offsets of the locks whose deadlines have passed. The caller must delete these locks.
   * @param holders the owners whose locks do not expire.
   */
  expired(nowMs: number, holders?: ReadonlySet<number>): number[] {
    const offsets: number[] = [];
    if (nowMs < this.#nextScanMs) return offsets;
    let nextMs = Number.POSITIVE_INFINITY;
    this.#locks.forEach(({ owner, deadlineMs }, offset) => {
      if (holders?.has(owner)) return;
      if (deadlineMs <= nowMs) offsets.push(offset);
      else nextMs = Math.min(nextMs, deadlineMs);
    });
    this.#nextScanMs = Math.max(nextMs, nowMs + Math.max(scanIntervalMs, this.size / scannedLocksPerMs));
    return offsets;
  }
}
