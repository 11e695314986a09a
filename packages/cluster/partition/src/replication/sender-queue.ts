// The order in which a leader stream serves its lagging senders: those that a commit may wait for go
// first, and each kind takes turns round-robin.

import type { ReplicaSender } from "./replica-sender.ts";

/**
 * How many bytes a replication stream sends for partitions whose commits wait for the follower, before it serves
 * one that is only catching up, so that none starves.
 */
export const awaitedBytesMax = 1_048_576;

export class SenderQueue {
  readonly #awaited = new Set<ReplicaSender>();
  readonly #catchingUp = new Set<ReplicaSender>();
  /**
   * The bytes sent for partitions whose commits wait for the follower, since one that is only catching up was last
   * served.
   */
  #awaitedBytes = 0;

  get size(): number {
    return this.#awaited.size + this.#catchingUp.size;
  }

  has(sender: ReplicaSender): boolean {
    return this.#awaited.has(sender) || this.#catchingUp.has(sender);
  }

  /**
   * Queues a partition whose follower is behind. One that is queued already keeps its place, unless commits have
   * begun to wait for the follower.
   */
  add(sender: ReplicaSender): void {
    if (sender.isAwaited) {
      this.#catchingUp.delete(sender);
      this.#awaited.add(sender);
    } else if (!this.#awaited.has(sender)) {
      this.#catchingUp.add(sender);
    }
  }

  delete(sender: ReplicaSender): void {
    this.#awaited.delete(sender);
    this.#catchingUp.delete(sender);
  }

  /**
   * Removes and returns the partition to send next. Those whose commits wait for the follower come first, unless
   * one that is only catching up is overdue.
   * @param hasSpareCredit whether one that is only catching up may be served before it is overdue.
   */
  take(hasSpareCredit = true): ReplicaSender | undefined {
    const isCatchUpDue = this.#catchingUp.size > 0 && this.#awaitedBytes >= awaitedBytesMax;
    const senders = isCatchUpDue || (hasSpareCredit && this.#awaited.size === 0) ? this.#catchingUp : this.#awaited;
    if (senders === this.#catchingUp) this.#awaitedBytes = 0;
    const [sender] = senders;
    if (sender !== undefined) senders.delete(sender);
    return sender;
  }

  /**
   * Counts the bytes sent for a partition, so that those which are only catching up do not starve. Call for all
   * batches that the stream sends.
   */
  sending(sender: ReplicaSender, byteLength: number): void {
    if (this.#catchingUp.size > 0 && sender.isAwaited) this.#awaitedBytes += byteLength;
  }
}
