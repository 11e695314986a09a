// Decides by their access modes which producers may write to one partition. It does no I/O.

import { PulsarError } from "../errors.ts";
import { Claim, type ClaimRequest } from "./claim.ts";

export class PartitionAccess {
  /** Any number of Shared claims, or one other. */
  readonly admitted = new Set<Claim>();
  /** In the order of their arrival. Empty unless some claim is admitted. */
  readonly waiting = new Set<Claim>();
  /** Closed, but still writing. */
  readonly #ending = new Set<Claim>();
  readonly #vacated: () => void;

  /** @param vacated called when it has no claim left. */
  constructor(vacated: () => void) {
    this.#vacated = vacated;
  }

  /** @returns a claim that is admitted, or waiting. @throws {PulsarError} ProducerBusy, ProducerFenced */
  claim(request: ClaimRequest): Claim {
    const { mode, name, topicEpoch, partition } = request;
    const [first] = this.admitted;
    const owner = first?.request.mode === "Shared" ? undefined : first;
    const claim: Claim = new Claim(request, () => this.#remove(claim));
    if (mode === "Shared") {
      if (owner !== undefined || this.waiting.size > 0)
        throw new PulsarError("ProducerBusy", `a producer has, or waits for, exclusive access to ${partition.name}`);
      this.admitted.add(claim);
      return claim;
    }
    const isReconnection = topicEpoch !== undefined && owner?.topicEpoch === topicEpoch && owner.request.name === name;
    const isSuperseded = topicEpoch !== undefined && owner !== undefined && !isReconnection;
    if (isSuperseded || (first !== undefined && mode === "Exclusive" && !isReconnection))
      throw new PulsarError("ProducerFenced", `producer ${first?.request.name} is connected to ${partition.name}`);
    if (first !== undefined && mode === "WaitForExclusive" && !isReconnection) {
      this.waiting.add(claim);
      return claim;
    }
    const displaced = isReconnection ? [owner] : [...this.waiting, ...this.admitted];
    this.admitted.add(claim);
    for (const other of displaced) {
      other.isFenced = !isReconnection;
      other.evict(isReconnection ? "the producer has reconnected" : `producer ${name} has taken exclusive access`);
    }
    return claim;
  }

  /** Resolves once no producer that was closed so far can write any more. */
  async drained(): Promise<void> {
    await Promise.all([...this.#ending].map(({ ended }) => ended));
  }

  #remove(claim: Claim): void {
    this.waiting.delete(claim);
    this.admitted.delete(claim);
    this.#ending.add(claim);
    void claim.ended.then(() => {
      this.#ending.delete(claim);
      if (this.#ending.size + this.admitted.size === 0) this.#vacated();
    });
    const [next] = this.waiting;
    if (next === undefined || this.admitted.size > 0) return;
    this.waiting.delete(next);
    this.admitted.add(next);
    next.request.promoted(next);
  }
}
