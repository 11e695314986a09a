// What brokers ask of the cluster's active controller: in one process by a call, between nodes through a transport.

import type { FeatureLevelRange, NodeId, PartitionId, TopicId } from "@varve/model";
import type { ConfigChange, DeletedTopic, NewTopic, Outcome, TopicReference, TopicSummary } from "./admin.ts";

export interface BrokerRegistration {
  readonly clusterId: string;
  readonly brokerId: NodeId;
  /** UUID text, drawn at each start of the broker: a new incarnation may not know what the one before it wrote. */
  readonly incarnation: string;
  /** `host:port` for clients, one for each of its listeners; at least one. */
  readonly addresses: readonly string[];
  /** `host:port` for the other nodes of the cluster; empty when it is alone. */
  readonly clusterAddress: string;
  /** Failure domains; empty where nothing is said. */
  readonly rack: string;
  readonly host: string;
  /** UUID text of its data directory: another one means that its logs are gone. */
  readonly directoryId: string;
  /** Whether each life since the last registration ended by a clean stop: if not, what was not synced may be gone. */
  readonly startedClean: boolean;
  /** Partitions that this directory held, and of which nothing is left. */
  readonly lostPartitions: readonly PartitionId[];
  /** Absent from a broker that predates feature levels. */
  readonly featureLevels?: FeatureLevelRange;
}

/** What a broker says of itself, again and again. */
export interface BrokerHeartbeat {
  readonly brokerId: NodeId;
  /** The one that its registration was answered with. */
  readonly brokerEpoch: number;
  /** It wants to stop: its leaderships should go to others. */
  readonly isDraining: boolean;
  /** Its disk is too slow, or too full, to lead; undefined when it is well. */
  readonly problem: string | undefined;
}

export interface HeartbeatAnswer {
  /** Fenced: it leads nothing until a heartbeat comes in time again. */
  readonly isFenced: boolean;
  /** Of partitions that it still leads. */
  readonly leaderCount: number;
}

/** A broker has found out that its replica of a partition lacks some of its records, or holds what was never written. */
export interface DamagedReplica {
  readonly id: PartitionId;
  /** As the broker knows it: compared with the one in force. */
  readonly leaderEpoch: number;
}

/** A leader asks for another in-sync set. */
export interface InSyncChange {
  readonly id: PartitionId;
  readonly leaderEpoch: number;
  /** Compared with the one in force: whoever knows less is refused. */
  readonly partitionEpoch: number;
  /** With the incarnation that the leader has heard from: a later one may lack what the earlier had. The leader is one of them. */
  readonly inSyncReplicas: readonly { readonly nodeId: NodeId; readonly incarnation: string }[];
}

export type ElectionKind =
  /** The first of the replicas, when it is in sync. */
  | "preferred"
  /** Whoever is there, also when records are lost by it. */
  | "unclean";

export interface Reassignment {
  readonly id: PartitionId;
  /** The preferred leader first; empty takes back a reassignment that is under way. */
  readonly replicas: readonly NodeId[];
}

export interface ProducerIdBlock {
  readonly first: number;
  readonly count: number;
}

/**
 * Each answer leaves when what it says is committed. @throws {ClusterError} NOT_CONTROLLER: this node does not lead the quorum, and nothing was
 * written; REQUEST_TIMED_OUT: it lost the lead meanwhile, and whether the request took effect is unknown.
 */
export interface ControllerApi {
  /**
   * Raises the broker's epoch and the leader epoch of every partition that it leads. The same registration again has the same answer.
   * @throws {ClusterError} INCONSISTENT_CLUSTER_ID, DUPLICATE_BROKER_REGISTRATION while another incarnation with this id is alive,
   *   UNSUPPORTED_VERSION when the broker cannot run at the cluster's feature level.
   */
  registerBroker(registration: BrokerRegistration, signal: AbortSignal): Promise<{ readonly epoch: number }>;
  /** @throws {ClusterError} STALE_BROKER_EPOCH, BROKER_ID_NOT_REGISTERED: it has to register again. */
  heartbeat(heartbeat: BrokerHeartbeat, signal: AbortSignal): Promise<HeartbeatAnswer>;
  /** The broker will not come back. @throws {ClusterError} INVALID_REQUEST while it is alive or has replicas. */
  removeBroker(brokerId: NodeId, signal: AbortSignal): Promise<void>;

  /**
   * The node, which runs as a controller and waits for it, gets the metadata from now on, and votes as soon as it has all of it. Nothing is done for one that is a
   * controller already. @param address `host:port` of its listener for the cluster. @throws {ClusterError} INVALID_REQUEST with what has to come first.
   */
  addController(nodeId: NodeId, address: string, signal: AbortSignal): Promise<void>;
  /**
   * The node votes no more, and gets no metadata. @returns false where it was no controller, nor about to be one. @throws {ClusterError} INVALID_REQUEST
   * while it runs, or with what has to come first.
   */
  removeController(nodeId: NodeId, signal: AbortSignal): Promise<boolean>;

  createTopics(topics: readonly NewTopic[], validateOnly: boolean, signal: AbortSignal): Promise<readonly Outcome<TopicSummary>[]>;
  deleteTopics(topics: readonly TopicReference[], signal: AbortSignal): Promise<readonly Outcome<DeletedTopic>[]>;
  createPartitions(topicName: string, partitionCount: number, validateOnly: boolean, signal: AbortSignal): Promise<void>;
  alterConfigs(change: ConfigChange, signal: AbortSignal): Promise<void>;
  /** The broker has deleted, durably, its logs of topics that were removed. */
  confirmRemoval(brokerId: NodeId, topicIds: readonly TopicId[], signal: AbortSignal): Promise<void>;
  allocateProducerIds(signal: AbortSignal): Promise<ProducerIdBlock>;

  /**
   * One outcome for each change: the partition epoch that it led to, a new one also for the set in force: requests that were made before are refused
   * from then on. The set is in force for the leader when its metadata says so, not by this answer: the configuration that was decided before it
   * counts too. @throws {ClusterError} STALE_BROKER_EPOCH. Failures of a change:
   * FENCED_LEADER_EPOCH, INVALID_UPDATE_VERSION for an old partition epoch, INELIGIBLE_REPLICA for a member that is fenced or has registered again.
   */
  alterInSync(
    brokerId: NodeId,
    brokerEpoch: number,
    changes: readonly InSyncChange[],
    signal: AbortSignal,
  ): Promise<readonly Outcome<{ readonly partitionEpoch: number }>[]>;
  /**
   * Where others hold all that is committed, the broker's replica is neither in sync nor eligible any more, and a new leader epoch begins: once that is
   * in force the broker may begin its log anew, if it has said nothing in a later epoch since it asked. Outcomes: that epoch, or a failure:
   * ELIGIBLE_LEADERS_NOT_AVAILABLE when no other can lead, FENCED_LEADER_EPOCH. @throws {ClusterError} STALE_BROKER_EPOCH.
   */
  reportDamage(
    brokerId: NodeId,
    brokerEpoch: number,
    replicas: readonly DamagedReplica[],
    signal: AbortSignal,
  ): Promise<readonly Outcome<{ readonly leaderEpoch: number }>[]>;
  /** @param partitions empty for all that have another leader than they could. @returns who leads. */
  electLeaders(
    partitions: readonly PartitionId[],
    kind: ElectionKind,
    signal: AbortSignal,
  ): Promise<readonly Outcome<{ readonly id: PartitionId; readonly leader: NodeId }>[]>;
  reassignPartitions(changes: readonly Reassignment[], signal: AbortSignal): Promise<readonly Outcome<void>[]>;

  /** The index of the last entry that was committed before this call: a reader that has applied it sees every change that was answered before. */
  committedIndex(signal: AbortSignal): Promise<number>;
}
