// Changes how long all locks of one member last, as its connection comes and goes.

import { hashText } from "./hash.ts";
import type { Instant } from "./instant.ts";
import type { JobStore } from "./job-store.ts";

/**
 * The lifetime of each member's locks in one queue partition. A member's locks are in one of three states:
 * - *timed*: they expire unless they are renewed, and start over under a new leader.
 * - *held*: they do not expire, because the member's connection shows that it is alive.
 * - *orphaned*: the member is gone, and their deadline is stored. Otherwise every change of leader would
 *   keep their jobs from other workers for another lock duration.
 */
export class LockOwners {
  /** The hashes of the member ids whose locks do not expire for as long as their subscriptions stay open. */
  readonly holders: Set<number> = new Set();
  readonly #store: JobStore;

  constructor(store: JobStore) {
    this.#store = store;
  }

  hasLocksOf(memberId: string): boolean {
    return this.#store.index.locks.ownedBy(hashText(memberId)).length > 0;
  }

  /** Keeps the member's present and future locks from expiring, until `restartLocks`. */
  hold(memberId: string): void {
    const owner = hashText(memberId);
    this.holders.add(owner);
    this.#store.knownHolders.add(owner);
    this.#touchAll(this.#store.index.locks.adopt(owner));
  }

  /**
   * Whether the job's lock lasts as long as its member's subscription stays open, rather than until a
   * deadline.
   */
  isHeld(offset: number): boolean {
    const owner = this.#store.index.locks.ownerOf(offset);
    return owner !== undefined && this.holders.has(owner);
  }

  /**
   * Makes the member's locks expire one lock duration plus `extraMs` from now, even if they have so far
   * lasted for as long as its connection.
   */
  restartLocks(memberId: string, now: Instant, extraMs = 0): void {
    const owner = hashText(memberId);
    this.holders.delete(owner);
    this.#touchAll(this.#store.index.locks.adopt(owner));
    this.#store.index.locks.restart(owner, now.monotonicMs, extraMs);
  }

  /**
   * Gives the locks of a member that vanished at `goneAtMs` (monotonic) a stored deadline, one lock
   * duration later, so that a change of leader does not extend them.
   */
  orphanLocks(memberId: string, goneAtMs: number, now: Instant): void {
    this.#touchAll(this.#store.index.locks.orphan(hashText(memberId), goneAtMs, now));
  }

  /**
   * Gives a stored deadline to each lock from the previous leader whose worker may be dead. Otherwise
   * every change of leader would restart the lock.
   * @param memberIds the member ids of the live nodes, whose locks get no such deadline.
   */
  orphanRestoredLocks(memberIds: readonly string[], now: Instant): void {
    const live = memberIds.map((memberId) => hashText(memberId));
    this.#store.orphanRestoredLocks(live, now);
  }

  #touchAll(offsets: readonly number[]): void {
    for (const offset of offsets) this.#store.touch(offset);
  }
}
