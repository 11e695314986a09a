// Requests from brokers to the active controller, made in process or through a transport.

import type { FeatureLevelRange, Generation, NamedListener, NodeId, PartitionId, TopicId } from "@varve/model";
import type {
  ConfigChange,
  DeletedTopic,
  NewTopic,
  PartitionTarget,
  QuorumDescription,
  TopicReference,
  TopicSummary,
} from "./admin.ts";
import type { BackupReports, MetadataRestores } from "./backup.ts";
import type { BalancingApi } from "./balancing.ts";
import type { MirrorChanges } from "./mirrors.ts";
import type { NodeObservations, VerdictDescription } from "./observations.ts";
import type { Outcome } from "./outcome.ts";
import type { SecurityChanges } from "./security.ts";
import type { SettingsChanges } from "./settings.ts";

export interface BrokerRegistration {
  readonly clusterId: string;
  readonly brokerId: NodeId;
  /** A UUID generated at each start. A new incarnation may have lost the previous one's writes. */
  readonly incarnation: string;
  /** `host:port` of each gRPC listener; at least one. */
  readonly addresses: readonly string[];
  /** Client listeners of other protocols. */
  readonly listeners?: readonly NamedListener[];
  /** `host:port` for other nodes; empty in a single-node cluster. */
  readonly clusterAddress: string;
  /** The broker's rack. Like `host`, it is a failure domain, and empty if not configured. */
  readonly rack: string;
  readonly host: string;
  /** The data directory's UUID. A change means the broker's logs are gone. */
  readonly directoryId: string;
  /**
   * True if every shutdown since the last registration was clean. Otherwise unsynced data may be
   * lost.
   */
  readonly startedClean: boolean;
  /** Partitions whose logs have disappeared from the data directory. */
  readonly lostPartitions: readonly PartitionId[];
  /**
   * The data directory's recent starts (generations), oldest first, ending with this incarnation's. The list may
   * have gaps.
   */
  readonly generations?: readonly Generation[];
  /**
   * Set when the broker repeats a registration that was rejected with STALE_BROKER_EPOCH, to confirm that it runs
   * on an older copy of its data.
   */
  readonly confirmsStale?: boolean;
  /** The feature levels that the broker supports. Absent from a broker that predates feature levels. */
  readonly featureLevels?: FeatureLevelRange;
}

export interface BrokerHeartbeat {
  readonly brokerId: NodeId;
  /** The epoch returned by `registerBroker`. */
  readonly brokerEpoch: number;
  /** Asks the controller to move this broker's leaderships away. */
  readonly isDraining: boolean;
  /** Why the broker should not lead, such as a slow or full disk; undefined if healthy. */
  readonly problem: string | undefined;
  /** The brokers that are late to respond to the sender. The controller starts to check whether they are alive. */
  readonly overdueBrokers?: readonly NodeId[];
  /** Brokers that have not responded to this one for `broker.silence.timeout.ms`. */
  readonly silentBrokers?: readonly NodeId[];
  /** The broker's measurements of its disk, CPU and links. */
  readonly observations?: NodeObservations;
  /**
   * Whether the broker is about to stop. Demoted brokers, which are kept out of ISRs, may then be needed to meet
   * `min.insync.replicas`.
   */
  readonly isStopping?: boolean;
}

export interface BrokerHeartbeatResult {
  /** Whether the broker is fenced. It then leads nothing until its heartbeats arrive on time again. */
  readonly isFenced: boolean;
  /** The number of partitions the broker still leads. */
  readonly leaderCount: number;
  /** The index of the last committed metadata entry. */
  readonly metadataIndex?: number | undefined;
}

/** A replica with missing or corrupt records. */
export interface CorruptReplica {
  readonly id: PartitionId;
  /** The partition's leader epoch as the reporter knows it, which must be the current one. */
  readonly leaderEpoch: number;
}

/** A leader's request to change the ISR (Kafka's AlterPartition). */
export interface InSyncChange {
  readonly id: PartitionId;
  readonly leaderEpoch: number;
  /** The partition epoch on which the change is based, which must be the current one. */
  readonly partitionEpoch: number;
  /**
   * The new ISR, including the leader. It names the incarnations that the leader saw, since later ones may have
   * lost data.
   */
  readonly inSyncReplicas: readonly { readonly nodeId: NodeId; readonly incarnation: string }[];
}

export type ElectionKind =
  /** Elects the first replica, if it is in the ISR. */
  | "preferred"
  /** Elects any live replica, even if that loses records. */
  | "unclean";

export interface Reassignment {
  readonly id: PartitionId;
  /** The partition's target replicas, preferred leader first. Empty cancels a reassignment in progress. */
  readonly replicas: readonly NodeId[];
  /**
   * Limits what each broker sends, and what each receives, for all moves with this rate. It ends
   * with the move; submitting the same target again changes it. Absent or 0 for no limit.
   */
  readonly throttleBytesPerSecond?: number | undefined;
}

export interface ProducerIdBlock {
  readonly first: number;
  readonly count: number;
}

/**
 * The message of the REQUEST_TIMED_OUT with which a deposed controller fails a request that it has
 * proposed. Unlike after a real timeout, the next read barrier is past the request's entry, if that
 * is ever committed. Brokers match the text, which 0.5.0 sends too, so it must not change.
 */
export const lostLeadershipMessage =
  "this controller lost leadership before it could respond; whether the request took effect is unknown";

/**
 * The calls that brokers make to the active controller. Each resolves once its result is committed.
 * @throws {ClusterError} NOT_CONTROLLER if this node is not the quorum leader (nothing was written);
 * REQUEST_TIMED_OUT if it lost leadership during the call (the outcome is unknown).
 */
export interface ControllerApi
  extends BackupReports,
    BalancingApi,
    MetadataRestores,
    MirrorChanges,
    SecurityChanges,
    SettingsChanges {
  /**
   * Registers a broker. That bumps its broker epoch, and the leader epoch of every partition it leads. Idempotent.
   * @throws {ClusterError} INCONSISTENT_CLUSTER_ID; DUPLICATE_BROKER_REGISTRATION while another incarnation is
   * alive; UNSUPPORTED_VERSION if the broker cannot run at the cluster's feature level; STALE_BROKER_EPOCH if its
   * data directory is an older copy, unless it `confirmsStale`.
   */
  registerBroker(registration: BrokerRegistration, signal: AbortSignal): Promise<{ readonly epoch: number }>;
  /**
   * Keeps a broker's session alive, and reports its state.
   * @throws {ClusterError} STALE_BROKER_EPOCH, BROKER_ID_NOT_REGISTERED: the broker has to register again.
   */
  heartbeat(heartbeat: BrokerHeartbeat, signal: AbortSignal): Promise<BrokerHeartbeatResult>;
  /**
   * Unregisters a broker.
   * @throws {ClusterError} INVALID_REQUEST while it is alive or has replicas.
   */
  removeBroker(brokerId: NodeId, signal: AbortSignal): Promise<void>;
  /**
   * Demotes a node's brokers, which moves leaderships and ISR membership away from them until this is reversed, or
   * ends any demotion of them. `false` also lets a decommissioned node register again.
   * @throws {ClusterError} BROKER_ID_NOT_REGISTERED; INVALID_REQUEST if no other broker could take over.
   */
  setDemoted(nodeId: NodeId, isDemoted: boolean, signal: AbortSignal): Promise<void>;
  /**
   * Lists the brokers that seem degraded or are recovering.
   */
  describeVerdict(signal: AbortSignal): Promise<VerdictDescription>;

  /**
   * Adds a running controller node to the quorum. It becomes a voter once it has caught up. A no-op
   * for an existing member.
   * @param address `host:port` of its cluster listener.
   * @throws {ClusterError} INVALID_REQUEST naming the unmet precondition.
   */
  addController(nodeId: NodeId, address: string, signal: AbortSignal): Promise<void>;
  /**
   * Removes a node from the quorum.
   * @returns false if it was neither a voter nor joining.
   * @throws {ClusterError} INVALID_REQUEST while it runs, or naming another unmet precondition.
   */
  removeController(nodeId: NodeId, signal: AbortSignal): Promise<boolean>;

  createTopics(
    topics: readonly NewTopic[],
    validateOnly: boolean,
    signal: AbortSignal,
  ): Promise<readonly Outcome<TopicSummary>[]>;
  deleteTopics(topics: readonly TopicReference[], signal: AbortSignal): Promise<readonly Outcome<DeletedTopic>[]>;
  createPartitions(
    topicName: string,
    target: PartitionTarget,
    validateOnly: boolean,
    signal: AbortSignal,
  ): Promise<void>;
  alterConfigs(change: ConfigChange, signal: AbortSignal): Promise<void>;
  /**
   * Replaces the metadata's copy of the broker's settings file. Idempotent.
   * @throws {ClusterError} STALE_BROKER_EPOCH; INVALID_CONFIG.
   */
  publishSettings(
    brokerId: NodeId,
    brokerEpoch: number,
    file: ReadonlyMap<string, string>,
    signal: AbortSignal,
  ): Promise<void>;
  /**
   * Replaces the metadata's figures of a node's memory, which docs/formats/metadata.md describes. Idempotent.
   * @throws {ClusterError} BROKER_ID_NOT_REGISTERED; INVALID_REQUEST.
   */
  recordMemory(nodeId: NodeId, figures: ReadonlyMap<string, string>, signal: AbortSignal): Promise<void>;
  /** Confirms that the broker has durably deleted its logs of these deleted topics. */
  confirmRemoval(brokerId: NodeId, topicIds: readonly TopicId[], signal: AbortSignal): Promise<void>;
  allocateProducerIds(signal: AbortSignal): Promise<ProducerIdBlock>;

  /**
   * Changes the ISRs of a leader's partitions, and returns the new partition epoch for each. The epoch is bumped
   * even for an unchanged ISR, which fences earlier requests. The leader must adopt the ISR from the metadata and
   * not from this response, so that it applies earlier config changes first. A change fails with
   * FENCED_LEADER_EPOCH, INVALID_UPDATE_VERSION (stale partition epoch) or INELIGIBLE_REPLICA (a member is fenced
   * or has re-registered).
   * @throws {ClusterError} STALE_BROKER_EPOCH.
   */
  alterInSync(
    brokerId: NodeId,
    brokerEpoch: number,
    changes: readonly InSyncChange[],
    signal: AbortSignal,
  ): Promise<readonly Outcome<{ readonly partitionEpoch: number }>[]>;
  /**
   * Removes a corrupt replica from the ISR and ELR and bumps the leader epoch, provided other
   * replicas hold all committed records. A leader that cannot repair its log resigns this way,
   * and keeps the log. Releases up to 0.3.0 recreate it after applying that epoch.
   * @returns the new epoch per replica, FENCED_LEADER_EPOCH, or ELIGIBLE_LEADERS_NOT_AVAILABLE if
   * no other replica can lead.
   * @throws {ClusterError} STALE_BROKER_EPOCH.
   */
  reportDamage(
    brokerId: NodeId,
    brokerEpoch: number,
    replicas: readonly CorruptReplica[],
    signal: AbortSignal,
  ): Promise<readonly Outcome<{ readonly leaderEpoch: number }>[]>;
  /**
   * Runs preferred or unclean leader elections.
   * @param partitions empty for all partitions that need an election.
   * @returns each partition's leader.
   */
  electLeaders(
    partitions: readonly PartitionId[],
    kind: ElectionKind,
    signal: AbortSignal,
  ): Promise<readonly Outcome<{ readonly id: PartitionId; readonly leader: NodeId }>[]>;
  reassignPartitions(changes: readonly Reassignment[], signal: AbortSignal): Promise<readonly Outcome<void>[]>;

  /**
   * Returns the committed metadata index, as a read barrier: a reader that has applied it sees every change
   * acknowledged before the call.
   */
  committedIndex(signal: AbortSignal): Promise<number>;
  /**
   * Describes the controllers' Raft state.
   */
  describeQuorum(signal: AbortSignal): Promise<QuorumDescription>;
}
