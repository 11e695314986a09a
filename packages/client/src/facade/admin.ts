// The admin client. Reads are retried across brokers. A metadata change is sent once, because it
// may have taken effect even if its response is lost.

import type {
  BrokerTraffic,
  ClusterDescription,
  ClusterHealth,
  ElectionKind,
  Outcome,
  RangeChecksum,
} from "@varve/api";
import { ClusterError, type NodeId, type PartitionId } from "@varve/model";
import type { CallOptions } from "../base/options/call-options.ts";
import type { Connection } from "../connection/brokers/connections.ts";
import type { ClientContext } from "../connection/client-context.ts";
import { callBroker } from "../connection/routing/call-broker.ts";
import { freshHealthWaitMs, isFromDoubtfulView } from "../connection/routing/doubtful-health.ts";
import type { TopicPartition } from "../connection/routing/leader-calls.ts";
import { QueueAdmin } from "../jobs/admin/queue-admin.ts";
import { ScheduleAdmin } from "../jobs/schedules/schedule-admin.ts";
import type { PartitionMove, ReplicaOffsets } from "../log/admin/admin-options.ts";
import { AmqpAdmin } from "../log/admin/amqp-admin.ts";
import { ArchiveAdmin } from "../log/admin/archive-admin.ts";
import { BackupCalls } from "../log/admin/backup-calls.ts";
import { BalancingAdmin } from "../log/admin/balancing-admin.ts";
import { type ConnectionListOptions, type ConnectionPage, listConnections } from "../log/admin/list-connections.ts";
import { MirrorAdmin } from "../log/admin/mirror-admin.ts";
import { SettingsAdmin } from "../log/admin/settings-admin.ts";
import { TopicAdmin } from "../log/admin/topic-admin.ts";
import { GroupAdmin } from "../log/group-admin/group-admin.ts";
import { SchemaAdmin } from "../log/schemas/schema-admin.ts";
import { SecurityAdmin } from "../log/security-admin/security-admin.ts";
import { TransactionAdmin } from "../log/transaction-admin/transaction-admin.ts";

/** Manages topics, groups, queues, transactions, security and the cluster. Available as `varve.admin`. */
export class Admin extends TopicAdmin {
  readonly balancing: BalancingAdmin;
  readonly groups: GroupAdmin;
  readonly queues: QueueAdmin;
  readonly schedules: ScheduleAdmin;
  /** Manages the exchanges, queues and bindings of AMQP and STOMP. */
  readonly amqp: AmqpAdmin;
  /** Lists and restores the tiered topics in the object store. */
  readonly archive: ArchiveAdmin;
  /** The schema registry. */
  readonly schemas: SchemaAdmin;
  readonly transactions: TransactionAdmin;
  readonly security: SecurityAdmin;
  readonly settings: SettingsAdmin;
  readonly mirrors: MirrorAdmin;
  /**
   * The low-level broker calls with which the `varve backup` command backs up and restores a cluster.
   * @internal
   */
  readonly backupCalls: BackupCalls;
  readonly #context: ClientContext;

  constructor(context: ClientContext) {
    super(context);
    this.#context = context;
    this.balancing = new BalancingAdmin(context);
    this.mirrors = new MirrorAdmin(context);
    this.backupCalls = new BackupCalls(context);
    this.groups = new GroupAdmin(context);
    this.queues = new QueueAdmin(context, this);
    this.schedules = new ScheduleAdmin(context);
    this.amqp = new AmqpAdmin(context);
    this.archive = new ArchiveAdmin(context, this);
    this.schemas = new SchemaAdmin(context);
    this.transactions = new TransactionAdmin(context);
    this.security = new SecurityAdmin(context);
    this.settings = new SettingsAdmin(context);
  }

  /** Returns the cluster id and its brokers. */
  describeCluster(options: CallOptions = {}): Promise<ClusterDescription> {
    return this.#context.brokers.describeCluster("describing the cluster", options.signal);
  }

  /** Reports broker liveness and unhealthy partitions, as seen by one broker: if possible, one with a current view. */
  describeHealth(options: CallOptions = {}): Promise<ClusterHealth> {
    return this.#context.brokers.lookUp(
      "describing cluster health",
      ({ admin }, signal) => admin.describeHealth(signal),
      options.signal,
      {
        matches: ({ value }) => isFromDoubtfulView(value),
        waitMs: Math.min(freshHealthWaitMs, this.#context.brokers.attemptMsMax / 2),
      },
    );
  }

  /**
   * One broker's produce and fetch totals since it started. Not retried.
   * @throws {ClusterError} BROKER_NOT_AVAILABLE if the broker is unknown.
   */
  describeTraffic(brokerId: NodeId, options: CallOptions = {}): Promise<BrokerTraffic> {
    return callBroker(
      this.#context,
      brokerId,
      ({ admin }, signal) => admin.describeTraffic(brokerId, signal),
      options.signal,
    );
  }

  /**
   * One page of the client connections of all brokers, in every protocol. Needs `describe` on the cluster.
   * A broker that is down or slow is named in `unreachable`.
   * @throws {ClusterError} BROKER_ID_NOT_REGISTERED for an unknown `nodeId`.
   */
  listConnections(options: ConnectionListOptions = {}): Promise<ConnectionPage> {
    return listConnections(this.#context, options);
  }

  /**
   * Runs leader elections.
   * @param partitions empty selects every partition that needs this kind of election.
   * @returns the leader of each partition, in request order.
   */
  async electLeaders(
    partitions: readonly TopicPartition[],
    kind: ElectionKind,
    options: CallOptions = {},
  ): Promise<readonly Outcome<{ readonly id: PartitionId; readonly leader: NodeId }>[]> {
    const ids = await this.#idsOf(partitions, options.signal);
    const elect = ({ admin }: Connection, signal: AbortSignal) => admin.electLeaders(ids, kind, signal);
    return this.#context.brokers.change("electing leaders", elect, options.signal);
  }

  /**
   * Starts reassignments and resolves without waiting for them. A reassignment completes when all
   * its new replicas are in sync.
   * @returns one outcome per move, in request order.
   */
  async reassignPartitions(
    moves: readonly PartitionMove[],
    options: CallOptions = {},
  ): Promise<readonly Outcome<void>[]> {
    const ids = await this.#idsOf(moves, options.signal);
    const changes = moves.map(({ replicas, throttleBytesPerSecond: rate }, at) => {
      if (rate === undefined) return { id: ids[at]!, replicas };
      if (Number.isSafeInteger(rate) && rate >= 0) return { id: ids[at]!, replicas, throttleBytesPerSecond: rate };
      throw new ClusterError("INVALID_REQUEST", `throttleBytesPerSecond must be a whole number from 0, not ${rate}`);
    });
    const reassign = ({ admin }: Connection, signal: AbortSignal) => admin.reassignPartitions(changes, signal);
    return this.#context.brokers.change("moving partitions", reassign, options.signal);
  }

  /**
   * Turns draining of a broker on or off. A draining broker hands off its leaderships and takes no
   * new ones, until draining is turned off or the broker restarts.
   * @throws {ClusterError} BROKER_NOT_AVAILABLE if the broker is unknown.
   */
  setDraining(brokerId: NodeId, isDraining: boolean, options: CallOptions = {}): Promise<void> {
    return callBroker(
      this.#context,
      brokerId,
      ({ admin }, signal) => admin.setDraining(brokerId, isDraining, signal),
      options.signal,
    );
  }

  /**
   * Demotes a node, or ends its demotion. A demoted node keeps replicating, but hands over its leaderships, and
   * leaves each ISR that still has `min.insync.replicas` without it. The demotion outlasts restarts. `false` also
   * ends a demotion that the cluster started by itself for a faulty node; that begins again if the fault remains.
   * For a decommissioned node, `false` lets it join the cluster again.
   * @throws {ClusterError} BROKER_ID_NOT_REGISTERED; INVALID_REQUEST if no other broker could take over.
   */
  setDemoted(nodeId: NodeId, isDemoted: boolean, options: CallOptions = {}): Promise<void> {
    const set = ({ admin }: Connection, signal: AbortSignal) => admin.setDemoted(nodeId, isDemoted, signal);
    return this.#context.brokers.change(
      `${isDemoted ? "demoting" : "readmitting"} node ${nodeId}`,
      set,
      options.signal,
    );
  }

  /**
   * Unregisters a decommissioned node, and removes it from the quorum if it is a controller.
   * @throws {ClusterError} BROKER_ID_NOT_REGISTERED if it is unknown or already removed, possibly
   * by a call whose response was lost; INVALID_REQUEST if it is up, still has replicas, or other
   * controllers must be up first.
   */
  removeBroker(brokerId: NodeId, options: CallOptions = {}): Promise<void> {
    const remove = ({ admin }: Connection, signal: AbortSignal) => admin.removeBroker(brokerId, signal);
    return this.#context.brokers.change(`removing broker ${brokerId}`, remove, options.signal);
  }

  /**
   * Adds a running node with the controller role to the quorum; a no-op for an existing controller.
   * Resolves when the node starts replicating metadata. It votes, and appears in `describeHealth`,
   * once it has caught up.
   * @param address `host:port` of its `cluster.listener`.
   * @throws {ClusterError} INVALID_REQUEST, naming the unmet precondition.
   */
  addController(nodeId: NodeId, address: string, options: CallOptions = {}): Promise<void> {
    const add = ({ admin }: Connection, signal: AbortSignal) => admin.addController(nodeId, address, signal);
    return this.#context.brokers.change(`adding controller ${nodeId}`, add, options.signal);
  }

  /**
   * Checksums an offset range on one replica, for comparison with the others.
   * @param range must be below the high watermark.
   * @throws {ClusterError} BROKER_NOT_AVAILABLE, OFFSET_OUT_OF_RANGE, CORRUPT_MESSAGE.
   */
  async checksumRecords(brokerId: NodeId, range: ReplicaOffsets, options: CallOptions = {}): Promise<RangeChecksum> {
    const [id] = await this.#idsOf([range], options.signal);
    const { from, below } = range;
    const checksum = ({ admin }: Connection, signal: AbortSignal) =>
      admin.checksumRecords(brokerId, { id: id!, from, below }, signal);
    return callBroker(this.#context, brokerId, checksum, options.signal);
  }

  async #idsOf(
    partitions: readonly TopicPartition[],
    signal: AbortSignal | undefined,
  ): Promise<readonly PartitionId[]> {
    const { metadata } = this.#context;
    // Another client may have recreated a cached topic.
    const names = new Set(partitions.map(({ topic }) => topic));
    const topics = await Promise.all([...names].map((name) => metadata.resolveFresh(name, signal)));
    const ids = new Map(topics.map(({ name, topicId }) => [name, topicId]));
    return partitions.map(({ topic, partition }) => ({ topicId: ids.get(topic)!, partition }));
  }
}
