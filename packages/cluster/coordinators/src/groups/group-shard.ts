// The coordinator of the groups in one partition of the offsets topic, for one leader epoch. It loads their state,
// connects the parts that serve it, and reports its size. The parts' requests have the contracts of `CoordinatorApi`.

import { type Holder, type LimitUse, resourceHolder } from "@varve/runtime";
import { type CoordinatorLog, ReplicatedState } from "../shard/index.ts";
import { AbandonedGroups } from "./abandoned-groups.ts";
import { ClassicMembership } from "./classic/classic-membership.ts";
import { withOffsetHistory } from "./decide/history-entries.ts";
import { withEndedRepairs } from "./decide/offset-repairs.ts";
import { type GroupPositions, groupPositions } from "./group-positions.ts";
import { GroupReads } from "./group-reads.ts";
import { GroupSweeps } from "./group-sweeps.ts";
import { classicGroupBytesMax, groupsPerShardMax, groupTopicsMax } from "./limits.ts";
import { Membership } from "./membership.ts";
import { MixedGroups } from "./migration/mixed-groups.ts";
import { MirrorCommits } from "./mirror-commits.ts";
import { OffsetTransactions } from "./offset-transactions.ts";
import { OffsetWrites } from "./offset-writes.ts";
import { decode, encode } from "./records/codec.ts";
import type { GroupRecord } from "./records/record.ts";
import type { GroupShardOptions, ShardContext } from "./shard-context.ts";
import { Groups, replay } from "./state.ts";

export class GroupShard {
  readonly membership: Membership;
  readonly classic: ClassicMembership;
  readonly transactions: OffsetTransactions;
  readonly writes: OffsetWrites;
  readonly reads: GroupReads;
  readonly mirror: MirrorCommits;
  readonly positions: GroupPositions;
  readonly abandoned: AbandonedGroups;
  readonly #store: ReplicatedState<Groups, GroupRecord>;
  readonly #sweeps: GroupSweeps;

  private constructor(shard: ShardContext) {
    const { store } = shard;
    this.#store = store;
    this.abandoned = shard.abandoned;
    this.membership = new Membership(shard, (group, request) => mixed.upgrade(group, request));
    this.classic = new ClassicMembership(shard, () => mixed);
    const mixed: MixedGroups = new MixedGroups(shard, this.membership, this.classic);
    this.transactions = new OffsetTransactions(shard.clock, store);
    this.writes = new OffsetWrites(shard, this.transactions, this.classic);
    this.reads = new GroupReads(shard, this);
    this.mirror = new MirrorCommits(shard, this.writes, this.classic);
    this.positions = groupPositions({ groups: store.state, membership: this.membership }, store.signal, shard);
    this.#sweeps = new GroupSweeps(shard, this.membership);
  }

  /**
   * Rebuilds the groups of one partition of the offsets topic from its log.
   * @throws {ClusterError} if the log cannot be read or repaired.
   */
  static async load(log: CoordinatorLog, options: GroupShardOptions): Promise<GroupShard> {
    const context = () => ({ ...options, nowMs: options.clock.wallMs() });
    const translate = (groups: Groups, records: readonly GroupRecord[]) =>
      withOffsetHistory(groups, withEndedRepairs(groups, records), context());
    const machine = { initial: () => new Groups(), replay, translate, encode, decode };
    const store = await ReplicatedState.load(options, log, machine);
    return new GroupShard({ ...options, store, context, abandoned: new AbandonedGroups(options, store) });
  }

  /** Aborts when this coordinator stops serving its partition of the offsets topic, also after a failed write. */
  get signal(): AbortSignal {
    return this.#store.signal;
  }

  get groupCount(): number {
    return this.#store.state.size;
  }

  /** The number of groups as a fraction of the limit for one partition of the offsets topic, for metrics. */
  get fillRatio(): number {
    return this.groupCount / groupsPerShardMax;
  }

  /** An estimate of the memory that all groups retain. */
  get heapBytes(): number {
    return this.#store.state.heapBytes + this.classic.sizeBytes;
  }

  /** Returns how much of a per-group limit is used by the group that is closest to it. */
  limitUse(limit: "group-topics" | "group-member-bytes"): LimitUse {
    const holderOf = (groupId: string, amount: number) => resourceHolder("group", groupId, amount);
    return limit === "group-topics"
      ? this.#store.state.topicCounts.limitUse(limit, groupTopicsMax, holderOf)
      : this.classic.limitedBytes.limitUse(limit, classicGroupBytesMax, holderOf);
  }

  /** Yields each group in this partition of the offsets topic with its estimated memory. */
  *holders(): Iterable<Holder> {
    for (const { groupId, heapBytes } of [...this.#store.state.values()]) {
      const amount = heapBytes + (this.classic.get(groupId)?.sizeBytes ?? 0);
      yield { name: `group ${JSON.stringify(groupId)}`, amount, resource: { type: "group", name: groupId } };
    }
  }

  /**
   * Rebalances the groups whose topics have changed. Call after the load, and whenever topics were created,
   * extended or deleted.
   */
  topicsChanged(): void {
    this.#sweeps.topicsChanged();
  }

  close(reason: string): void {
    this.#store.close(reason);
  }
}
