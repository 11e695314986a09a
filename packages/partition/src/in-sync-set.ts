// A leader's ISR state: the committed ISR, plus proposals that the controller may have accepted.
// One proposal is in flight at a time. isr-rule.ts decides membership.

import type { NodeId } from "@varve/model";

/** A proposed ISR. Compared by identity, so a response to an older proposal is ignored. */
export interface InSyncRequest {
  /** The partition epoch that the proposal is based on. */
  readonly partitionEpoch: number;
  readonly members: readonly NodeId[];
}

export type InSyncAnswer =
  /** Committed; the new ISR will arrive with the metadata. */
  | { readonly kind: "changed"; readonly partitionEpoch: number }
  /** Definitely not applied. */
  | { readonly kind: "refused" }
  /** May or may not be applied, as after a timeout. */
  | { readonly kind: "unknown" };

const nobody: readonly NodeId[] = [];

export class InSyncSet {
  #partitionEpoch: number;
  #inForce: readonly NodeId[];
  #request: InSyncRequest | undefined;
  /** Members of proposals with an unknown outcome, which the controller may still accept. */
  #doubtful: readonly NodeId[] = nobody;
  #maximal: readonly NodeId[];

  constructor(partitionEpoch: number, inForce: readonly NodeId[]) {
    this.#partitionEpoch = partitionEpoch;
    this.#inForce = inForce;
    this.#maximal = inForce;
  }

  /** The ISR according to the latest metadata. */
  get inForce(): readonly NodeId[] {
    return this.#inForce;
  }

  /** Every replica that may be in the ISR by now. A commit needs all of them (KIP-497). */
  get maximal(): readonly NodeId[] {
    return this.#maximal;
  }

  /**
   * Applies the ISR from the metadata.
   * @returns false unless the partition epoch is newer.
   */
  update(partitionEpoch: number, inForce: readonly NodeId[]): boolean {
    if (partitionEpoch <= this.#partitionEpoch) return false;
    this.#partitionEpoch = partitionEpoch;
    this.#inForce = inForce;
    // Pending proposals name an older partition epoch: they caused this change or will be rejected.
    this.#request = undefined;
    this.#doubtful = nobody;
    this.#maximal = inForce;
    return true;
  }

  /**
   * Adds `members` to the maximal ISR and returns the proposal to send.
   * @returns undefined if no change is needed or a proposal is in flight.
   */
  ask(members: readonly NodeId[]): InSyncRequest | undefined {
    if (this.#request !== undefined) return undefined;
    // After an unknown outcome, propose even an unchanged ISR: the new epoch fences the lost
    // request.
    if (this.#doubtful.length === 0 && isSameSet(members, this.#inForce)) return undefined;
    this.#request = { partitionEpoch: this.#partitionEpoch, members };
    this.#countOn(members);
    return this.#request;
  }

  /** @returns whether the state changed. */
  answered(request: InSyncRequest, answer: InSyncAnswer): boolean {
    if (request !== this.#request) return false;
    // Both ISRs count until the metadata delivers the change.
    if (answer.kind === "changed" && answer.partitionEpoch > request.partitionEpoch) return false;
    this.#request = undefined;
    if (answer.kind === "unknown") this.#doubtful = union(this.#doubtful, request.members);
    if (answer.kind === "changed") this.#doubtful = nobody;
    this.#countOn(nobody);
    return true;
  }

  #countOn(members: readonly NodeId[]): void {
    this.#maximal = union(union(this.#inForce, this.#doubtful), members);
  }
}

function union(one: readonly NodeId[], other: readonly NodeId[]): readonly NodeId[] {
  const others = other.filter((node) => !one.includes(node));
  return others.length === 0 ? one : [...one, ...others];
}

function isSameSet(one: readonly NodeId[], other: readonly NodeId[]): boolean {
  return one.length === other.length && one.every((node) => other.includes(node));
}
