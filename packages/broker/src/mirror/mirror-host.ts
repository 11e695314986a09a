// What a broker offers to packages/mirror, which it loads when the cluster gets its first mirror.

import type {
  CommittedOffset,
  GroupHistory,
  MirrorApi,
  MirrorChanges,
  MirrorPeerApi,
  NamedOffset,
  NamedPartition,
  OpenTransaction,
  Outcome,
  TransactionPeerApi,
} from "@varve/api";
import { partitionForId } from "@varve/coordinators";
import { mirrorSupervisorOf } from "@varve/metadata";
import { ClusterError, failureOf, type NodeId, type Offset, type ServerConfig } from "@varve/model";
import type { Partition } from "@varve/partition";
import type { Allowance, Logger } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { callLeader } from "../coordinators/call-leader.ts";
import { loadedShard } from "../coordinators/loaded-shard.ts";
import type { GroupCoordinator } from "../groups/group-coordinator.ts";
import { endOfEpoch } from "../handlers/end-of-epoch.ts";
import type { HealthSource } from "../health-sources.ts";
import { LogCopy } from "../log-copy.ts";
import { readBarrier } from "../metadata/read-barrier.ts";
import { TransactionPeers } from "../transactions/transaction-peers.ts";
import { endTransactions, rewindGroups } from "./rewind-groups.ts";

/** A mirror's access to the offsets of one consumer group, on the broker that coordinates the group. */
export interface HostedGroup {
  offsets(): Promise<readonly CommittedOffset[]>;
  /**
   * Commits offsets for a group without members. The coordinator accepts or rejects them
   * synchronously, so a check that the caller has just made still holds.
   * @throws {ClusterError} UNKNOWN_MEMBER_ID or ILLEGAL_GENERATION if the group has members.
   */
  commit(offsets: readonly NamedOffset[]): Promise<readonly Outcome<void>[]>;
  /** Commits offsets for a group that has members, but skips the topics that those members read. */
  commitUnread(offsets: readonly NamedOffset[]): Promise<readonly Outcome<void>[]>;
  /** Adds the topics to which the source cluster's group has subscribed, even if the group has members here. */
  addHistory(history: GroupHistory): Promise<void>;
  /** Removes the group's members, which join again and continue at these offsets. */
  reset(offsets: readonly NamedOffset[]): Promise<readonly Outcome<void>[]>;
  /**
   * Deletes the group's offsets in these partitions. The coordinator accepts or rejects this
   * synchronously. A topic that a member reads fails with GROUP_SUBSCRIBED_TO_TOPIC.
   */
  deleteOffsets(partitions: readonly NamedPartition[]): Promise<readonly Outcome<void>[]>;
  /**
   * Deletes the consumer group. The coordinator accepts or rejects this synchronously.
   * @throws {ClusterError} NON_EMPTY_GROUP
   */
  delete(): Promise<void>;
}

export interface MirrorHost extends MirrorChanges, Pick<BrokerContext, "metadata"> {
  readonly nodeId: NodeId;
  readonly settings: ServerConfig;
  readonly partitions: Pick<BrokerContext["partitions"], "get" | "all">;
  /** The memory for the fetched batches and the compared keys of all mirrors on this broker. */
  readonly memory: Allowance;
  /**
   * The most heap that a mirror may use for one partition's record keys while it compares them with those in the
   * source cluster.
   */
  readonly comparedBytesMax: number;
  /** Aborts when the broker closes. */
  readonly signal: AbortSignal;
  copyTo(partition: Partition, problem: () => string | undefined, signal: AbortSignal): LogCopy;
  /** Calls a broker of this cluster, possibly this one, with a timeout and without retries. */
  onBroker<T>(
    id: NodeId,
    call: (api: MirrorPeerApi, signal: AbortSignal) => Promise<T>,
    signal: AbortSignal,
  ): Promise<T>;
  /**
   * Finds the broker that coordinates a group. Creates the offsets topic on first use.
   * @throws {ClusterError}
   */
  coordinatorOf(groupId: string): Promise<NodeId>;
  /**
   * Gives access to a group's offsets.
   * @throws {ClusterError} unless this broker coordinates the group.
   */
  group(groupId: string, signal: AbortSignal): Promise<HostedGroup>;
  /**
   * Aborts those of these transactions that are undecided, so that none can commit offsets later.
   * @throws {ClusterError} CONCURRENT_TRANSACTIONS while one is writing its markers; repeat the call.
   */
  endTransactions(transactions: readonly OpenTransaction[]): Promise<void>;
  addHealthSource(source: HealthSource): void;
}

export type MirrorService = Omit<MirrorPeerApi, "rewindGroups"> & Pick<MirrorApi, "saveMirror" | "changeMirror">;
export type StartMirrors = (host: MirrorHost) => Promise<MirrorService>;

export interface BrokerMirrors {
  readonly api: MirrorApi;
  readonly peerApi: MirrorPeerApi;
  start(): void;
}

const callMsMax = 8_000;
/**
 * The most memory that all mirrors on a broker may use for fetched batches and compared keys. A small node gets
 * less.
 */
const mirrorBytesMax = 268_435_456;
const comparedBytesMax = 67_108_864;

export function hostMirrors(
  context: BrokerContext,
  groups: GroupCoordinator,
  transactions: TransactionPeerApi,
  logger: Logger,
  startMirrors: StartMirrors | undefined,
  signal: AbortSignal,
): BrokerMirrors {
  const { metadata, nodeId, link, clock } = context;
  const transactionPeers = new TransactionPeers(context, () => transactions, signal);
  let service: Promise<MirrorService> | undefined;
  const load = async () => {
    if (startMirrors === undefined) throw new ClusterError("UNSUPPORTED_VERSION", "this broker runs no mirrors");
    service ??= startMirrors(host);
    return service;
  };
  const peerApi: MirrorPeerApi = {
    describeMirrors: async (within) => (await load()).describeMirrors(within),
    promoteMirror: async (name, isForced, within) => (await load()).promoteMirror(name, isForced, within),
    pollMirror: async (poll, within) => (await load()).pollMirror(poll, within),
    storeMirroredOffsets: async (request, within) => (await load()).storeMirroredOffsets(request, within),
    rewindGroups: (request, within) => rewindGroups(context, groups, logger, request, within),
  };
  const host: MirrorHost = {
    nodeId,
    metadata,
    settings: context.settings,
    partitions: context.partitions,
    memory: context.memory.allowance(mirrorBytesMax),
    comparedBytesMax: context.memory.sheddableBytes(comparedBytesMax),
    signal,
    alterMirror: (change, within) => link.alterMirror(change, within),
    copyTo: (partition, problem, within) => new LogCopy(context, partition, problem, within),
    onBroker: (id, call, within) =>
      callLeader(context, id, callMsMax, within, (limited) =>
        call(id === nodeId ? peerApi : context.peers.node(id), limited),
      ),
    async coordinatorOf(groupId) {
      const { name, partitions } = await groups.ensureTopic();
      const partition = partitionForId(groupId, partitions.size);
      const { leader } = partitions.get(partition)!;
      if (leader !== undefined) return leader;
      throw new ClusterError("COORDINATOR_NOT_AVAILABLE", `${name}-${partition} has no leader`);
    },
    async group(groupId, within) {
      const { partitions } = await groups.ensureTopic();
      const shard = await loadedShard(clock, groups, partitionForId(groupId, partitions.size), within);
      return {
        offsets: () => shard.reads.fetchOffsets(groupId),
        commit: (offsets) => shard.mirror.commitOffsets(groupId, offsets),
        commitUnread: (offsets) => shard.mirror.commitUnreadOffsets(groupId, offsets),
        addHistory: (history) => shard.mirror.addHistory(groupId, history),
        reset: (offsets) => shard.mirror.resetOffsets(groupId, offsets),
        deleteOffsets: (named) => shard.writes.deleteNamedOffsets(groupId, named),
        delete: () => shard.writes.deleteGroup(groupId),
      };
    },
    endTransactions: (open) => endTransactions(context, transactionPeers, open),
    addHealthSource: (source) => context.health.add(source),
  };
  const onSupervisor: <T>(
    call: (api: MirrorPeerApi, signal: AbortSignal) => Promise<T>,
    within: AbortSignal,
  ) => Promise<T> = (call, within) => host.onBroker(mirrorSupervisorOf(metadata.image) ?? nodeId, call, within);
  async function requireMirror(name: string, within: AbortSignal): Promise<void> {
    await readBarrier(context, within);
    if (!metadata.image.settings.mirror.has(name))
      throw new ClusterError("RESOURCE_NOT_FOUND", `there is no mirror ${JSON.stringify(name.slice(0, 255))}`);
  }
  const api: MirrorApi = {
    saveMirror: async (definition, within) => (await load()).saveMirror(definition, within),
    async describeMirrors(within) {
      // The status is wanted most when the controllers are down.
      if (metadata.image.settings.mirror.size === 0) await readBarrier(context, within);
      if (metadata.image.settings.mirror.size === 0) return [];
      const statuses = await onSupervisor((peer, limited) => peer.describeMirrors(limited), within);
      // A mirror that is not listed counts as promoted, so a supervisor that has not heard of it yet must not respond.
      const isComplete = () =>
        [...metadata.image.settings.mirror.keys()].every((name) => statuses.some((status) => status.name === name));
      if (!isComplete()) await readBarrier(context, within);
      if (!isComplete()) throw new ClusterError("NOT_COORDINATOR", "the mirrors' supervisor has outdated metadata");
      return statuses;
    },
    async changeMirror(request, within) {
      await requireMirror(request.name, within);
      return (await load()).changeMirror(request, within);
    },
    async promoteMirror(name, isForced, within) {
      await requireMirror(name, within);
      return onSupervisor((peer, limited) => peer.promoteMirror(name, isForced, limited), within);
    },
    async describeMetadataIndex(within) {
      await readBarrier(context, within);
      return metadata.index;
    },
    describeEpochEnds: async (lookups) =>
      lookups.map((lookup) => {
        const outcome = endOfEpoch(context, lookup);
        if (outcome.kind === "failed") return outcome;
        return { kind: "ok", value: outcome.value ?? { epoch: -1, endOffset: 0 as Offset } };
      }),
  };

  async function loadWhenNeeded(): Promise<void> {
    while (metadata.image.settings.mirror.size === 0) await metadata.waitImage(metadata.index + 1, signal);
    await load();
  }

  return { api, peerApi, start: () => void loadWhenNeeded().catch(failureOf) };
}
