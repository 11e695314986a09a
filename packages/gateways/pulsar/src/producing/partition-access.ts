// Decides by their access modes which producers may write to one partition. It does no I/O.

import { PulsarError } from "../errors.ts";
import { type ClaimRequest, ProducerClaim } from "./claim.ts";

export class PartitionAccess {
  /** The producers that may write: any number with Shared access, or one with another mode. */
  readonly admitted = new Set<ProducerClaim>();
  /**
   * The producers that wait for exclusive access, in order of arrival. On partition 0, it is empty unless some
   * producer has access.
   */
  readonly waiting = new Set<ProducerClaim>();
  /** The producers that are closed, but still writing. */
  readonly #ending = new Set<ProducerClaim>();
  readonly #vacated: () => void;
  /**
   * The object that chooses the next exclusive producer, on any partition but 0. It is told of each change, and
   * calls `promote` while no producer has access.
   */
  succession: { schedule(): void } | undefined;

  /**
   * Creates the access control for one partition's producers.
   * @param vacated called when no producer is left.
   */
  constructor(vacated: () => void) {
    this.#vacated = vacated;
  }

  /**
   * Registers a producer.
   * @returns its registration, which either has access to the partition or waits for it.
   * @throws {PulsarError} ProducerBusy, ProducerFenced
   */
  claim(request: ClaimRequest): ProducerClaim {
    const { mode, name, topicEpoch, partition } = request;
    const [first] = this.admitted;
    const owner = first?.request.mode === "Shared" ? undefined : first;
    const claim: ProducerClaim = new ProducerClaim(request, () => this.#remove(claim));
    if (mode === "Shared") {
      if (owner !== undefined || this.waiting.size > 0)
        throw new PulsarError("ProducerBusy", `a producer has, or waits for, exclusive access to ${partition.name}`);
      this.admitted.add(claim);
      return claim;
    }
    const isReconnection = topicEpoch !== undefined && owner?.topicEpoch === topicEpoch && owner.request.name === name;
    const isSuperseded = topicEpoch !== undefined && owner !== undefined && !isReconnection;
    // A holder that returns to a vacant partition goes ahead of its waiters.
    const resumes = isReconnection || (topicEpoch !== undefined && first === undefined);
    const rival = first ?? this.waiting.values().next().value;
    if (isSuperseded || (rival !== undefined && mode === "Exclusive" && !resumes))
      throw new PulsarError("ProducerFenced", `producer ${rival?.request.name} is connected to ${partition.name}`);
    if ((rival !== undefined || this.succession !== undefined) && mode === "WaitForExclusive" && !resumes) {
      this.waiting.add(claim);
      this.succession?.schedule();
      return claim;
    }
    const displaced = resumes ? [...this.admitted] : [...this.waiting, ...this.admitted];
    this.admitted.add(claim);
    this.succession?.schedule();
    for (const other of displaced) {
      other.isFenced = !isReconnection;
      other.evict(isReconnection ? "the producer has reconnected" : `producer ${name} has taken exclusive access`);
    }
    return claim;
  }

  /** Gives a waiting producer exclusive access to the partition. No other producer may have it. */
  promote(waiter: ProducerClaim): void {
    this.waiting.delete(waiter);
    this.admitted.add(waiter);
    waiter.request.promoted(waiter);
  }

  /** Resolves once no producer that was closed so far can write any more. */
  async drained(): Promise<void> {
    await Promise.all([...this.#ending].map(({ ended }) => ended));
  }

  #remove(claim: ProducerClaim): void {
    this.waiting.delete(claim);
    this.admitted.delete(claim);
    this.#ending.add(claim);
    void claim.ended.then(() => {
      this.#ending.delete(claim);
      if (this.#ending.size + this.admitted.size + this.waiting.size === 0) this.#vacated();
    });
    const [next] = this.waiting;
    if (this.succession !== undefined) this.succession.schedule();
    else if (next !== undefined && this.admitted.size === 0) this.promote(next);
  }
}
