// Checks a classic group from the responses that its members receive: leaders, assignments, fencing
// and committed offsets.

import { getOrInsert } from "../../support/get-or-insert.ts";
import { describeViolation, type InvariantId } from "../invariants/table.ts";

export interface Membership {
  readonly generationId: number;
  readonly memberId: string;
}

interface Commit extends Membership {
  readonly partition: number;
  outcome: "unknown" | "acked" | "rejected";
}

export class GenerationChecker {
  readonly #instanceIds: readonly string[];
  readonly #report: (id: InvariantId, what: string) => void;
  readonly #generations = new Map<
    number,
    { readonly leader: string; readonly assignments: Map<string, readonly number[]> }
  >();
  /** The latest member id of each identity. */
  readonly #memberIds = new Map<string, string>();
  /** Each commit uses its index as its offset, so a fetched offset identifies the commit. */
  readonly #commits: Commit[] = [];
  /** The highest acked offset of each partition. */
  readonly #acked = new Map<number, number>();
  #latestGeneration = -1;

  constructor(instanceIds: readonly string[], report: (violation: string) => void) {
    this.#instanceIds = instanceIds;
    this.#report = (id, what) => report(describeViolation(id, what));
  }

  joined({ generationId, memberId }: Membership, leaderId: string): void {
    const leader = this.#identityOf(leaderId);
    const known = getOrInsert(this.#generations, generationId, { leader, assignments: new Map() });
    if (known.leader !== leader)
      this.#report("K3", `generation ${generationId} has the leaders ${known.leader} and ${leader}`);
    this.#memberIds.set(this.#identityOf(memberId), memberId);
    this.#latestGeneration = Math.max(this.#latestGeneration, generationId);
  }

  synced({ generationId, memberId }: Membership, partitions: readonly number[]): void {
    const { assignments } = this.#generations.get(generationId)!;
    const identity = this.#identityOf(memberId);
    for (const [owner, owned] of assignments) {
      const conflicts =
        owner === identity ? `${owned}` !== `${partitions}` : owned.some((partition) => partitions.includes(partition));
      if (conflicts)
        this.#report("K3", `generation ${generationId} gave [${owned}] to ${owner} and [${partitions}] to ${identity}`);
    }
    assignments.set(identity, partitions);
  }

  /** Whether some member has seen a later generation, or a static member has replaced this one. */
  isStale({ generationId, memberId }: Membership): boolean {
    return generationId < this.#latestGeneration || this.#memberIds.get(this.#identityOf(memberId)) !== memberId;
  }

  /** Call before sending a commit. @returns the offset to commit, and a callback for a definite outcome. */
  committing(
    sender: Membership,
    partition: number,
  ): { readonly offset: number; settle(outcome: "acked" | "rejected"): void } {
    const commit: Commit = { ...sender, partition, outcome: "unknown" };
    const offset = this.#commits.push(commit) - 1;
    const isStale = this.isStale(sender);
    return {
      offset,
      settle: (outcome) => {
        commit.outcome = outcome;
        if (outcome === "rejected") return;
        if (isStale)
          this.#report("CG2", `a stale commit of ${sender.memberId} in generation ${sender.generationId} was acked`);
        this.#acked.set(partition, Math.max(offset, this.#acked.get(partition) ?? -1));
      },
    };
  }

  /** Call before sending an OffsetFetch. @returns the check for each fetched offset, which is -1 for none. */
  fetching(): (partition: number, offset: number) => void {
    const acked = new Map(this.#acked);
    return (partition, offset) => {
      const commit = this.#commits[offset];
      if (offset !== -1 && (commit?.partition !== partition || commit.outcome === "rejected")) {
        return this.#report("CG2", `partition ${partition} has offset ${offset}, which was rejected or never sent`);
      }
      const floor = acked.get(partition) ?? -1;
      if (offset >= floor) return;
      // A request on an abandoned connection can arrive after its sender's next commit.
      const { generationId, memberId } = this.#commits[floor]!;
      const mayBeLate =
        commit?.outcome === "unknown" && commit.generationId === generationId && commit.memberId === memberId;
      if (!mayBeLate) this.#report("CG4", `partition ${partition} has offset ${offset} after ${floor} was acked`);
    };
  }

  /** @returns a check that, in the latest generation, all members have synced and all partitions have a new commit. */
  converging(memberCount: number, partitions: readonly number[]): () => string | undefined {
    const firstOffset = this.#commits.length;
    return () => {
      const generation = this.#latestGeneration;
      const synced = this.#generations.get(generation)?.assignments.size ?? 0;
      if (synced !== memberCount)
        return describeViolation("L4", `${synced} of ${memberCount} members are in generation ${generation}`);
      const idle = partitions.filter((partition) => {
        const offset = this.#acked.get(partition) ?? -1;
        return offset < firstOffset || this.#commits[offset]!.generationId !== generation;
      });
      return idle.length === 0
        ? undefined
        : describeViolation("CG3", `generation ${generation} does not commit partitions [${idle}]`);
    };
  }

  /** A static member keeps its place when its member id changes. As in Kafka, that id starts with the instance id. */
  #identityOf(memberId: string): string {
    return this.#instanceIds.find((instanceId) => memberId.startsWith(`${instanceId}-`)) ?? memberId;
  }
}
