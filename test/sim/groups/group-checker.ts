// Checks one consumer group (CG1, CG2, CG4, CG5) from what its members observe, in the order of
// simulated time. Responses can arrive late, so member epochs decide which owner is the newer one.

import { getOrInsertComputed } from "../../support/get-or-insert.ts";
import { describeViolation, type InvariantId } from "../invariants/table.ts";

export interface Member {
  readonly memberId: string;
  readonly memberEpoch: number;
}

/** One member's tenure of one partition. Partitions are named `topic-N`. */
export interface Ownership extends Member {
  readonly partition: string;
  /** Shared by the successive members of a static instance, which inherit each other's epoch. */
  readonly instanceId: string | undefined;
  state: "owned" | "revoked" | "lost";
}

interface Commit extends Member {
  readonly offset: number;
  outcome: "unknown" | "acked" | "rejected";
}

interface PartitionHistory {
  readonly owners: Ownership[];
  readonly commits: Commit[];
  readonly processed: Set<number>;
  /** Offsets below it have been checked for skips. */
  checkedEnd: number;
  /** The highest offset that a fetch has returned. */
  fetched: number;
}

export interface GroupCheckerOptions {
  /** False if compaction may have removed the record. */
  readonly mustDeliver: (partition: string, offset: number) => boolean;
  readonly report: (violation: string) => void;
  readonly count: (path: string) => void;
}

export class GroupChecker {
  readonly #options: GroupCheckerOptions;
  readonly #partitions = new Map<string, PartitionHistory>();
  /** Members that still held a partition when its next owner got it. They must have been fenced. */
  readonly #zombies = new Map<string, Ownership>();

  constructor(options: GroupCheckerOptions) {
    this.#options = options;
  }

  /** The caller updates `state` when the member gives the partition up. */
  assigned(partition: string, member: Member, instanceId?: string): Ownership {
    const { owners } = this.#history(partition);
    const owner: Ownership = { ...member, partition, instanceId, state: "owned" };
    const successor = this.#zombies.get(member.memberId);
    if (successor !== undefined && member.memberEpoch >= successor.memberEpoch) {
      this.#fail(
        "CG1",
        `${nameOf(member)} is still a member, but shared ${successor.partition} with ${nameOf(successor)}`,
      );
    }
    for (const other of owners) {
      if (other.memberId === member.memberId) continue;
      if (other.memberEpoch > member.memberEpoch) this.#markZombie(owner, other);
      else if (
        other.memberEpoch === member.memberEpoch &&
        (instanceId === undefined || instanceId !== other.instanceId)
      ) {
        this.#fail("CG1", `${partition} was assigned to both ${nameOf(other)} and ${nameOf(member)}`);
      } else if (other.state === "owned") this.#markZombie(other, owner);
    }
    const previous = owners.at(-1);
    if (previous !== undefined && previous.memberId !== member.memberId) {
      this.#options.count(
        instanceId !== undefined && instanceId === previous.instanceId ? "static-return" : "partition-moved",
      );
    }
    owners.push(owner);
    return owner;
  }

  /** A record reaches the application. Returns the function to call when it has been processed. */
  delivered(partition: string, offset: number, owner: Ownership | undefined): () => void {
    const { commits, processed } = this.#history(partition);
    if (owner?.state !== "owned")
      this.#fail("CG1", `${partition}@${offset} was delivered to a member that does not own the partition`);
    else {
      const floor = floorOf(commits.filter(({ memberEpoch }) => memberEpoch < owner.memberEpoch));
      if (offset < floor)
        this.#fail("CG4", `${nameOf(owner)} got ${partition}@${offset}, but an earlier owner committed ${floor}`);
    }
    return () => {
      if (owner?.state === "revoked")
        this.#fail("CG1", `${nameOf(owner)} gave up ${partition} while processing offset ${offset}`);
      this.#options.count(processed.has(offset) ? "redelivered" : "processed");
      processed.add(offset);
    };
  }

  /** A commit request is sent. Returns the function to call if its outcome becomes known. */
  committing(partition: string, offset: number, member: Member): (outcome: "acked" | "rejected") => void {
    const history = this.#history(partition);
    for (; history.checkedEnd < offset; history.checkedEnd++) {
      if (history.processed.has(history.checkedEnd) || !this.#options.mustDeliver(partition, history.checkedEnd))
        continue;
      this.#fail(
        "CG5",
        `${nameOf(member)} commits ${partition}@${offset}, but no member has processed ${history.checkedEnd}`,
      );
    }
    const sharer = this.#zombies.get(member.memberId);
    const successor = history.owners.find((owner) => supersedes(owner, member));
    const floor = floorOf(history.commits);
    const commit: Commit = { ...member, offset, outcome: "unknown" };
    history.commits.push(commit);
    return (outcome) => {
      commit.outcome = outcome;
      this.#options.count(`commit-${outcome}`);
      if (outcome === "rejected") return;
      const what = `the commit of ${partition}@${offset} by ${nameOf(member)} was acked`;
      if (sharer !== undefined) this.#fail("CG1", `${what} after it shared ${sharer.partition} with ${nameOf(sharer)}`);
      else if (successor !== undefined) this.#fail("CG2", `${what} after ${nameOf(successor)} took over`);
      else if (offset < floor) this.#fail("CG2", `${what} after a commit of ${floor}`);
    };
  }

  /** An offset fetch is sent. Returns the function to call with its response. */
  fetching(partitions: Iterable<string> = this.#partitions.keys()): (offsets: ReadonlyMap<string, number>) => void {
    const floors = [...partitions].map((partition) => [partition, floorOf(this.#history(partition).commits)] as const);
    return (offsets) => {
      for (const [partition, floor] of floors) {
        const offset = offsets.get(partition);
        const history = this.#history(partition);
        history.fetched = Math.max(history.fetched, offset ?? 0);
        const isStored = (commit: Commit) => commit.offset === offset && commit.outcome !== "rejected";
        if ((offset ?? -1) < floor)
          this.#fail("CG4", `${partition}: the coordinator returns ${offset}, but ${floor} was acked`);
        else if (offset !== undefined && !history.commits.some(isStored)) {
          this.#fail("CG2", `${partition}: the coordinator returns ${offset}, which was rejected or never committed`);
        }
      }
    };
  }

  ownersOf(partition: string): readonly Ownership[] {
    return this.#history(partition).owners.filter(({ state }) => state === "owned");
  }

  /** Past owners whose commits the coordinator must reject. */
  formerOwnersOf(partition: string): readonly Ownership[] {
    const { owners } = this.#history(partition);
    return owners.filter((former) => owners.some((owner) => supersedes(owner, former)));
  }

  /** The offset known to be stored, or 0. Only a fetch reveals a commit whose ack was lost. */
  committed(partition: string): number {
    const { commits, fetched } = this.#history(partition);
    return Math.max(floorOf(commits), fetched);
  }

  #markZombie(zombie: Ownership, successor: Ownership): void {
    this.#options.count("zombie");
    this.#zombies.set(zombie.memberId, successor);
  }

  #history(partition: string): PartitionHistory {
    return getOrInsertComputed(this.#partitions, partition, () => ({
      owners: [],
      commits: [],
      processed: new Set(),
      checkedEnd: 0,
      fetched: 0,
    }));
  }

  #fail(id: InvariantId, what: string): void {
    this.#options.report(describeViolation(id, what));
  }
}

/** The lowest offset that the coordinator may hold after these commits; -1 if it may hold none. */
function floorOf(commits: readonly Commit[]): number {
  return commits.findLast(isAcked)?.offset ?? -1;
}

const isAcked = ({ outcome }: Commit) => outcome === "acked";
const supersedes = (owner: Member, former: Member) =>
  owner.memberId !== former.memberId && owner.memberEpoch > former.memberEpoch;
const nameOf = ({ memberId, memberEpoch }: Member) => `${memberId} (epoch ${memberEpoch})`;
