// Assigns partition roles from the metadata, and owns the broker's replication streams and ISR
// updates.

import type {
  ConnectPeer,
  FollowerMessage,
  InSyncChange,
  LeaderMessage,
  Outcome,
  PeerIdentity,
  PeerStream,
  PeerStreamEvents,
} from "@varve/api";
import { type MetadataImage, type PartitionImage, slowBrokers, unseatedBrokers } from "@varve/metadata";
import { ClusterError, type NodeId, type PartitionId } from "@varve/model";
import { type CopyThrottle, LeaderStream, type Partition, PartitionMap } from "@varve/partition";
import type { Allowance, Clock, Logger, Metrics } from "@varve/runtime";
import type { LocalFinding } from "../health-sources.ts";
import type { Partitions } from "../partitions.ts";
import type { AwaitedFollowers } from "./awaited-followers.ts";
import { IsrUpdater } from "./isr-updater.ts";
import { LeaderLink } from "./leader-link.ts";
import { createThrottle, outpacedFinding } from "./throttle.ts";
import { ThrottledReplicas, type ThrottleSettings } from "./throttled-replicas.ts";

/** The most memory for batches in transit between this broker and other replicas. A small node gets less. */
export const replicationBytesMax = 268_435_456;

export interface ReplicationOptions {
  readonly nodeId: NodeId;
  /** A unique id of this start of the broker's process. */
  readonly incarnation: string;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** Opens a connection to another node. Undefined in a cluster of one node. */
  readonly connect: ConnectPeer | undefined;
  readonly partitions: Partitions;
  /** Asks the controller, in this broker's name, to change ISRs. */
  readonly alterInSync: (
    changes: readonly InSyncChange[],
    signal: AbortSignal,
  ) => Promise<readonly Outcome<{ readonly partitionEpoch: number }>[]>;
  /** How long a follower may lag before it is removed from the ISR (`replica.lag.time.max.ms`). */
  readonly lagTimeMaxMs: number;
  /** Called for each message from a leader. */
  readonly heard?: (leader: NodeId) => void;
  /** Called after each append to a replicated partition that this broker leads. */
  readonly appended?: AwaitedFollowers["onAppend"];
  readonly settings: ThrottleSettings;
  /** The memory for the batches on their way to followers and from leaders. */
  readonly memory: Allowance;
}

export class Replication {
  readonly #options: ReplicationOptions;
  readonly #isrUpdater: IsrUpdater;
  readonly #throttle: CopyThrottle;
  readonly #throttled: ThrottledReplicas;
  /** The replication links that this broker has opened to its leaders, by leader. */
  readonly #links = new Map<NodeId, LeaderLink>();
  /** The link that each followed partition uses. */
  readonly #linkOf = new PartitionMap<LeaderLink>();
  /** The latest incoming stream from each follower. */
  readonly #served = new Map<NodeId, { readonly incarnation: string; readonly stream: LeaderStream }>();
  #image: MetadataImage | undefined;
  #isClosed = false;

  constructor(options: ReplicationOptions) {
    this.#options = options;
    const { nodeId, incarnation, clock, logger, metrics, alterInSync, lagTimeMaxMs } = options;
    this.#throttle = createThrottle(options);
    this.#throttled = new ThrottledReplicas(nodeId, clock, options.settings);
    this.#isrUpdater = new IsrUpdater({
      clock,
      logger,
      lagTimeMaxMs,
      changes: metrics.counter({
        name: "varve_in_sync_changes_total",
        help: "Accepted ISR changes requested by this broker.",
      }),
      silentRemovals: metrics.counter({
        name: "varve_silent_follower_removals_total",
        help: "Accepted ISR changes that dropped a silent follower.",
      }),
      incarnationOf: (node) => (node === nodeId ? incarnation : this.#image?.brokers.get(node)?.incarnation),
      alterInSync,
    });
    this.#isrUpdater.awaited.onAppend = options.appended;
    metrics.gauge(
      {
        name: "varve_under_replicated_partitions",
        help: "Partitions led by this broker with a replica outside the ISR, unless a move is adding it.",
      },
      () => this.#isrUpdater.underReplicated,
    );
  }

  /** How long a commit has been waiting for each follower. This is `AwaitedFollowers.collect` without this broker. */
  followerWaits(): ReadonlyMap<NodeId, number | undefined> {
    const waits = this.#isrUpdater.awaited.collect(this.#options.clock.monotonicMs());
    waits.delete(this.#options.nodeId);
    return waits;
  }

  /**
   * Sets the followers that have stopped responding, and drops them from each ISR in which min ISR holds without
   * them.
   */
  setSilent(followers: readonly NodeId[]): void {
    this.#isrUpdater.setSilent(followers);
  }

  /** Applies broker registrations, fencing and demotions. Call before assigning the image's roles. */
  updateBrokers(image: MetadataImage): void {
    this.#image = image;
    for (const [nodeId, { incarnation, stream }] of this.#served) {
      const mismatch = this.#checkIncarnation(nodeId, incarnation);
      if (mismatch === undefined) continue;
      this.#served.delete(nodeId);
      stream.close(mismatch);
    }
    this.#isrUpdater.setDemoted(unseatedBrokers(image), slowBrokers(image));
    this.#isrUpdater.setFenced([...image.brokers.values()].filter(({ isFenced }) => isFenced).map(({ id }) => id));
  }

  /**
   * Makes the partition leader, follower or idle. Call for new and changed partitions, and when the
   * leader's address or incarnation changes.
   */
  assign(partition: Partition, state: PartitionImage, image: MetadataImage): void {
    if (this.#isClosed) return;
    const { nodeId, logger } = this.#options;
    const { leaderEpoch, partitionEpoch, replicas, addingReplicas = [], targetReplicas, inSyncReplicas } = state;
    const leader = this.#isPreviousIncarnation(state.leader, image) ? undefined : state.leader;
    // After a restart, the log may hold a newer epoch than the first metadata received.
    const known = Math.max(partition.leaderEpoch ?? 0, partition.log.latestEpoch?.epoch ?? 0);
    if (leaderEpoch < known) {
      logger.warn("ignoring metadata with a stale leader epoch", { topic: partition.topicName, leaderEpoch, known });
      return;
    }
    if (leader !== nodeId) this.#isrUpdater.forget(partition.id);
    if (leader !== undefined && leader !== nodeId) return this.#follow(partition, leader, leaderEpoch, image);
    this.#leaveLink(partition.id);
    if (leader === undefined) return partition.becomeIdle();
    partition.lead({ leader, leaderEpoch, partitionEpoch, replicas, addingReplicas, targetReplicas, inSyncReplicas });
    if (replicas.length > 1) this.#isrUpdater.watch(partition);
    else this.#isrUpdater.forget(partition.id);
  }

  /** Stops replicating a partition. Call when it is removed from this broker. */
  forget(id: PartitionId): void {
    this.#leaveLink(id);
    this.#isrUpdater.forget(id);
  }

  /** Serves a replication stream that a follower has opened. Implements `PeerApi.acceptReplication`. */
  accept(from: PeerIdentity, stream: PeerStream<LeaderMessage>): PeerStreamEvents<FollowerMessage> {
    const { clock, partitions } = this.#options;
    if (this.#isClosed) throw new ClusterError("BROKER_NOT_AVAILABLE", "the broker shuts down");
    const mismatch = this.#checkIncarnation(from.nodeId, from.incarnation);
    if (mismatch !== undefined) throw mismatch;
    // A follower has one stream, so any earlier one belongs to a dead connection.
    this.#served
      .get(from.nodeId)
      ?.stream.close(new ClusterError("NETWORK_EXCEPTION", `broker ${from.nodeId} has opened another stream`));
    const served = new LeaderStream({
      follower: from,
      stream,
      clock,
      find: (id) => partitions.get(id),
      evaluateIsr: (partition) => this.#isrUpdater.evaluate(partition),
      throttle: this.#throttle,
      memory: this.#options.memory,
      ratesOf: (id) => this.#image && this.#throttled.ratesOf(this.#image, id, from.nodeId),
    });
    this.#served.set(from.nodeId, { incarnation: from.incarnation, stream: served });
    return served;
  }

  findings(): readonly LocalFinding[] {
    return this.#throttle.outpaced.map((copies) => outpacedFinding(this.#options.nodeId, copies));
  }

  close(): void {
    this.#isClosed = true;
    this.#isrUpdater.close();
    for (const link of this.#links.values()) link.close();
    for (const { stream } of this.#served.values())
      stream.close(new ClusterError("BROKER_NOT_AVAILABLE", "the broker shuts down"));
    this.#throttle.close();
  }

  /**
   * Returns an error unless a follower's incarnation is the registered one. An old one may still run on another
   * disk, so its progress must not count. A new one retries until its registration arrives.
   */
  #checkIncarnation(nodeId: NodeId, incarnation: string): ClusterError | undefined {
    if (this.#image?.brokers.get(nodeId)?.incarnation === incarnation) return undefined;
    return new ClusterError(
      "STALE_BROKER_EPOCH",
      `this incarnation of broker ${nodeId} is not registered in the metadata of broker ${this.#options.nodeId}`,
    );
  }

  /**
   * Whether the leadership belongs to a previous incarnation, whose writes may be lost. Reusing its
   * epoch would put different batches at the same offsets, a divergence that followers cannot
   * detect.
   */
  #isPreviousIncarnation(leader: NodeId | undefined, image: MetadataImage): boolean {
    const { nodeId, incarnation } = this.#options;
    const registered = image.brokers.get(nodeId)?.incarnation;
    return leader === nodeId && registered !== undefined && registered !== incarnation;
  }

  #follow(partition: Partition, leader: NodeId, leaderEpoch: number, image: MetadataImage): void {
    const followership = partition.follow({ leader, leaderEpoch });
    const link = this.#linkTo(leader);
    const broker = image.brokers.get(leader);
    if (followership === undefined || link === undefined || broker === undefined) return this.#leaveLink(partition.id);
    if (this.#linkOf.get(partition.id) !== link) this.#leaveLink(partition.id);
    this.#linkOf.set(partition.id, link);
    link.setEndpoint(broker.clusterAddress, broker.incarnation);
    link.follow(followership);
  }

  #linkTo(leader: NodeId): LeaderLink | undefined {
    const { connect, clock, logger, memory } = this.#options;
    const known = this.#links.get(leader);
    if (known !== undefined || connect === undefined) return known;
    const link = new LeaderLink({ heard: this.#options.heard, leader, clock, logger, connect, memory });
    this.#links.set(leader, link);
    return link;
  }

  #leaveLink(id: PartitionId): void {
    const link = this.#linkOf.get(id);
    if (link === undefined) return;
    this.#linkOf.delete(id);
    link.leave(id);
    if (link.isIdle) link.close();
  }
}
