// A leader's ISR state: the committed ISR, plus proposals that the controller may have accepted.
// One proposal is in flight at a time. isr-rule.ts decides membership.

import type { NodeId } from "@varve/model";

/** A proposed ISR. Compared by identity, so a response to an older proposal is ignored. */
export interface IsrProposal {
  /** The partition epoch that the proposal is based on. */
  readonly partitionEpoch: number;
  readonly members: readonly NodeId[];
}

export type IsrResponse =
  /** The controller has committed the change. The new ISR will arrive with the metadata. */
  | { readonly kind: "changed"; readonly partitionEpoch: number }
  /** The controller has definitely not applied the change. */
  | { readonly kind: "refused" }
  /** The change may or may not be applied, as after a timeout. */
  | { readonly kind: "unknown" };

const noReplicas: readonly NodeId[] = [];

export class IsrState {
  #partitionEpoch: number;
  #committed: readonly NodeId[];
  #request: IsrProposal | undefined;
  /** Members of proposals with an unknown outcome, which the controller may still accept. */
  #unresolved: readonly NodeId[] = noReplicas;
  #maximal: readonly NodeId[];

  constructor(partitionEpoch: number, committed: readonly NodeId[]) {
    this.#partitionEpoch = partitionEpoch;
    this.#committed = committed;
    this.#maximal = committed;
  }

  /** The ISR according to the latest metadata. */
  get committed(): readonly NodeId[] {
    return this.#committed;
  }

  /** Every replica that may be in the ISR by now. A commit needs all of them (KIP-497). */
  get maximal(): readonly NodeId[] {
    return this.#maximal;
  }

  /**
   * Applies the ISR from the metadata.
   * @returns false unless the partition epoch is newer.
   */
  update(partitionEpoch: number, committed: readonly NodeId[]): boolean {
    if (partitionEpoch <= this.#partitionEpoch) return false;
    this.#partitionEpoch = partitionEpoch;
    this.#committed = committed;
    // Pending proposals name an older partition epoch: they caused this change or will be rejected.
    this.#request = undefined;
    this.#unresolved = noReplicas;
    this.#maximal = committed;
    return true;
  }

  /**
   * Adds `members` to the maximal ISR and returns the proposal to send.
   * @returns undefined if no change is needed or a proposal is in flight.
   */
  propose(members: readonly NodeId[]): IsrProposal | undefined {
    if (this.#request !== undefined) return undefined;
    // After an unknown outcome, propose even an unchanged ISR: the new epoch fences the lost
    // request.
    if (this.#unresolved.length === 0 && isSameSet(members, this.#committed)) return undefined;
    this.#request = { partitionEpoch: this.#partitionEpoch, members };
    this.#updateMaximal(members);
    return this.#request;
  }

  /**
   * Applies the controller's response to an ISR proposal.
   * @returns whether the state changed.
   */
  handleResponse(request: IsrProposal, response: IsrResponse): boolean {
    if (request !== this.#request) return false;
    // Both ISRs count until the metadata delivers the change.
    if (response.kind === "changed" && response.partitionEpoch > request.partitionEpoch) return false;
    this.#request = undefined;
    if (response.kind === "unknown") this.#unresolved = union(this.#unresolved, request.members);
    if (response.kind === "changed") this.#unresolved = noReplicas;
    this.#updateMaximal(noReplicas);
    return true;
  }

  #updateMaximal(members: readonly NodeId[]): void {
    this.#maximal = union(union(this.#committed, this.#unresolved), members);
  }
}

function union(one: readonly NodeId[], other: readonly NodeId[]): readonly NodeId[] {
  const others = other.filter((node) => !one.includes(node));
  return others.length === 0 ? one : [...one, ...others];
}

function isSameSet(one: readonly NodeId[], other: readonly NodeId[]): boolean {
  return one.length === other.length && one.every((node) => other.includes(node));
}
