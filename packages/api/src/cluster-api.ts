// The operations that a cluster offers to its clients, in no protocol: transports call it, the broker fulfils it.

import type { NodeId, Offset, PartitionId } from "@varve/model";
import type {
  ClusterDescription,
  ClusterHealth,
  ConfigChange,
  ConfigEntry,
  DeletedTopic,
  DeleteRecordsEntry,
  ListedOffset,
  ListOffsetsEntry,
  NewTopic,
  Outcome,
  ProducerIdentity,
  RangeChecksum,
  ReplicaRange,
  TopicDescription,
  TopicPage,
  TopicReference,
  TopicSummary,
} from "./admin.ts";
import type { ElectionKind, Reassignment } from "./controller-api.ts";
import type { FetchRequest, FetchResult, ProduceRequest, ProduceResult } from "./data.ts";

/**
 * Every call may reject with `ClusterError` when it failed as a whole; answers with several items hold one for each item of the
 * request, in its order. The signal aborts when nobody waits for the answer any more; what was begun may still take effect.
 */
export interface ClusterApi {
  /**
   * Appends are made in the order of the calls, before the first turn of the loop where the log has room. Resolves when each entry
   * has its outcome. For acks "none", the transport sends no response.
   */
  produce(request: ProduceRequest, signal: AbortSignal): Promise<readonly ProduceResult[]>;
  fetch(request: FetchRequest, signal: AbortSignal): Promise<readonly FetchResult[]>;

  describeCluster(signal: AbortSignal): Promise<ClusterDescription>;
  /** Names after `after`, in order of code units. */
  listTopics(after: string, limit: number | undefined, signal: AbortSignal): Promise<TopicPage>;
  describeTopics(topics: readonly TopicReference[], signal: AbortSignal): Promise<readonly Outcome<TopicDescription>[]>;
  createTopics(topics: readonly NewTopic[], validateOnly: boolean, signal: AbortSignal): Promise<readonly Outcome<TopicSummary>[]>;
  deleteTopics(topics: readonly TopicReference[], signal: AbortSignal): Promise<readonly Outcome<DeletedTopic>[]>;
  createPartitions(topicName: string, partitionCount: number, validateOnly: boolean, signal: AbortSignal): Promise<void>;
  describeConfigs(topicName: string, signal: AbortSignal): Promise<readonly ConfigEntry[]>;
  alterConfigs(change: ConfigChange, signal: AbortSignal): Promise<void>;
  /** @returns the log start of each partition, once it is durable. */
  deleteRecords(entries: readonly DeleteRecordsEntry[], signal: AbortSignal): Promise<readonly Outcome<Offset>[]>;
  listOffsets(entries: readonly ListOffsetsEntry[], signal: AbortSignal): Promise<readonly Outcome<ListedOffset>[]>;
  initProducerId(signal: AbortSignal): Promise<ProducerIdentity>;

  describeHealth(signal: AbortSignal): Promise<ClusterHealth>;
  /** @param partitions empty for all that have another leader than they could. @returns who leads. */
  electLeaders(
    partitions: readonly PartitionId[],
    kind: ElectionKind,
    signal: AbortSignal,
  ): Promise<readonly Outcome<{ readonly id: PartitionId; readonly leader: NodeId }>[]>;
  /** Answered when the moves have begun; they are through when no replica is missing from the in-sync sets. */
  reassignPartitions(changes: readonly Reassignment[], signal: AbortSignal): Promise<readonly Outcome<void>[]>;
  /**
   * Makes the broker that is asked hand its leaderships to others and take none, until it is told otherwise or starts again.
   * @param brokerId who is meant. @throws {ClusterError} INVALID_REQUEST when that is another one; its message says where to ask.
   */
  setDraining(brokerId: NodeId, isDraining: boolean, signal: AbortSignal): Promise<void>;
  /**
   * Forgets a node that will not come back, as a broker and as a controller; any broker is asked. One that is started again all the same registers as a
   * new broker. @throws {ClusterError} BROKER_ID_NOT_REGISTERED, also when it was removed before; INVALID_REQUEST while it is up or has replicas.
   */
  removeBroker(brokerId: NodeId, signal: AbortSignal): Promise<void>;
  /** As `ControllerApi.addController`; any broker is asked. */
  addController(nodeId: NodeId, address: string, signal: AbortSignal): Promise<void>;
  /**
   * What the broker that is asked holds, whether it leads the partition or follows.
   * @param brokerId who is meant. @throws {ClusterError} INVALID_REQUEST when that is another one; OFFSET_OUT_OF_RANGE; CORRUPT_MESSAGE when what
   * stands there is damaged; UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER when it has no replica.
   */
  checksumRecords(brokerId: NodeId, range: ReplicaRange, signal: AbortSignal): Promise<RangeChecksum>;
}
