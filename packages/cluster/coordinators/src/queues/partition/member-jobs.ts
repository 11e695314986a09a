// Takes back the jobs of one member of a queue, when it has left or has not received them.

import type { Offset } from "@varve/model";
import type { Acknowledgements } from "./acknowledgements.ts";
import { hashText } from "./hash.ts";
import type { Instant } from "./instant.ts";
import type { JobQueueObserver } from "./job-endings.ts";
import type { JobStore } from "./job-store.ts";
import { type Locks, unknownOwner } from "./locks.ts";

export class MemberJobs {
  readonly #store: JobStore;
  readonly #acks: Acknowledgements;
  readonly #observer: JobQueueObserver;

  constructor(store: JobStore, acks: Acknowledgements, observer: JobQueueObserver) {
    this.#store = store;
    this.#acks = acks;
    this.#observer = observer;
  }

  /**
   * Unlocks the jobs that are locked for a member but never reached it. Their deliveries do not count.
   * @param memberId undefined selects the jobs that were locked, for no known member, in case the
   *   previous leader had delivered them.
   * @param wasReceived tells which jobs stay locked. By default none does.
   */
  returnAll(
    memberId: string | undefined,
    now: Instant,
    wasReceived?: (offset: number, deliveryCount: number) => boolean,
  ): void {
    const owner = memberId === undefined ? unknownOwner : hashText(memberId);
    const action = { kind: "return", isUnstarted: true } as const;
    const jobAt = (offset: number) => this.#store.index.table.get(offset) ?? this.#store.index.revoked.get(offset)!.job;
    const lostOf = (locks: Locks) =>
      locks.ownedBy(owner).filter((offset) => !wasReceived?.(offset, jobAt(offset).deliveryCount)) as Offset[];
    for (const offset of lostOf(this.#store.index.locks))
      this.#acks.apply(owner, { firstOffset: offset, lastOffset: offset, deliveryCount: undefined, action }, now);
    this.#acks.endRevoked(lostOf(this.#store.index.revoked.locks));
  }

  /** Ends the deliveries of a member whose session has ended. Its jobs are retried at once. */
  release(memberId: string, now: Instant): void {
    const offsets = this.#store.index.locks.ownedBy(hashText(memberId));
    this.#acks.expire(offsets, 0, "the worker's session ended", now);
    this.#observer.count("released", offsets.length);
    this.#acks.endRevoked(this.#store.index.revoked.locks.ownedBy(hashText(memberId)));
  }

  /** Whether a job that the member holds was cancelled or purged since the last call. */
  takeRevocationNotice(memberId: string): boolean {
    return this.#store.index.revoked.takeNotice(hashText(memberId));
  }
}
