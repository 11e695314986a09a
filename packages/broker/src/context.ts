// The components and metrics passed to every request handler.

import type { BackupApi, MirrorApi, RestoreApi } from "@varve/api";
import type { LogStore } from "@varve/log";
import type { Compression, Failure, NodeId, ServerConfig } from "@varve/model";
import type { Partition } from "@varve/partition";
import type { Clock, Counter, Disk, LimitWatcher, Metrics, StateMemory } from "@varve/runtime";
import type { FetchBudget } from "./budget/fetch-budget.ts";
import type { MemoryBudget } from "./budget/memory-budget.ts";
import type { MetadataChanges } from "./budget/metadata-memory.ts";
import type { SegmentMemory } from "./budget/segment-memory.ts";
import type { ShardLoads } from "./budget/shard-loads.ts";
import type { PeerLinks } from "./calls/peer-links.ts";
import type { RequestDeadlines } from "./calls/request-deadlines.ts";
import type { ControllerLink } from "./controller-link/controller-link.ts";
import type { ProducerIds } from "./controller-link/producer-ids.ts";
import type { HealthSources } from "./health-sources.ts";
import type { Membership } from "./membership/membership.ts";
import type { AppliedMetadata } from "./metadata/applied-metadata.ts";
import type { ProcessUsage } from "./observations/resource-monitor.ts";
import type { Partitions } from "./partitions.ts";
import type { Repairs } from "./repair/repairs.ts";
import type { Tiering } from "./tiering/tiering.ts";
import type { TimestampIndex } from "./timestamp-index.ts";
import { TopicTraffic } from "./topic-traffic.ts";
import type { ClientRedirects } from "./view/client-redirects.ts";
import type { ViewMonitor } from "./view/view-monitor.ts";
import type { WaitRegistry } from "./waits/wait-registry.ts";

/** A metrics counter whose value can be read back, so that DescribeTraffic can report it too. */
class ReadableCounter implements Counter {
  total = 0;
  readonly #counter: Counter;

  constructor(metrics: Metrics, name: `varve_${string}`, help: string) {
    this.#counter = metrics.counter({ name, help });
  }

  add(value: number): void {
    this.total += value;
    this.#counter.add(value);
  }
}

export interface BrokerMetrics {
  readonly producedRecords: ReadableCounter;
  readonly producedBytes: ReadableCounter;
  readonly producedBatches: Counter;
  readonly rejectedBatches: Counter<"code">;
  readonly fetchedBytes: ReadableCounter;
  readonly topics: TopicTraffic;
  readonly followerFetchedBytes: Counter;
  readonly redirectedFetches: Counter;
  /** Undefined if the broker shares its process, as in a test cluster. */
  readonly processUsage: (() => ProcessUsage) | undefined;
}

/**
 * Calls a gateway's service on a node, which may be this one.
 * @returns undefined if the node does not serve it.
 */
export type CallGateway = (
  nodeId: NodeId,
  service: string,
  request: Uint8Array,
  signal: AbortSignal,
) => Promise<Uint8Array | undefined>;

export interface BrokerContext {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly compression: Compression;
  readonly disk: Pick<Disk, "space" | "openScratch">;
  readonly settings: ServerConfig;
  readonly logs: LogStore;
  readonly partitions: Partitions;
  /** The locally applied metadata. */
  readonly metadata: Pick<AppliedMetadata, "image" | "index" | "waitImage">;
  readonly link: ControllerLink;
  readonly membership: Membership;
  /** Returns the peer brokers that this one pings, and that have not responded for `broker.silence.timeout.ms`. */
  readonly silentBrokers: () => readonly NodeId[];
  readonly peers: PeerLinks;
  readonly callGateway?: CallGateway | undefined;
  readonly producerIds: ProducerIds;
  readonly deadlines: RequestDeadlines;
  readonly fetchBudget: FetchBudget;
  readonly timestampIndex: TimestampIndex;
  /** When a client that names its rack last fetched from this broker, in monotonic time. */
  readonly rackReaders: { lastFetchMs: number };
  /**
   * The state of this broker's repairs of corrupt logs. Undefined on a single node, which has no replica to repair
   * from.
   */
  readonly repairs: Pick<Repairs, "failureOf" | "isExpected" | "isLost"> | undefined;
  readonly tiering: Tiering;
  /** The error for all writes to the partition, or for this batch, if a queue's backlog is too large to accept them. */
  backlogRejection(partition: Partition, batch?: Uint8Array): Failure | undefined;
  readonly segmentMemory: Pick<SegmentMemory, "rejectionOf">;
  readonly restores: RestoreApi;
  readonly commitHolds: Pick<BackupApi, "holdCommits" | "releaseCommits">;
  readonly mirrors: MirrorApi;
  readonly health: HealthSources;
  /**
   * The health sources that run only for a client's request: those whose findings every broker has, and those that
   * ask another node, since nodes could ask each other without end.
   */
  readonly remoteHealth: HealthSources;
  readonly waits: WaitRegistry;
  readonly memory: StateMemory & Pick<MemoryBudget, "current" | "bytesUntilShedding">;
  readonly limits: LimitWatcher;
  readonly shardLoads: Pick<ShardLoads, "begin">;
  /** The controller calls that enlarge the metadata, wrapped so that this broker's memory budget can reject them. */
  readonly metadataAdmission: MetadataChanges;
  readonly metrics: BrokerMetrics;
  readonly view: Pick<ViewMonitor, "ageMs" | "findings" | "staleness">;
  readonly redirects: Pick<ClientRedirects, "isRedirecting" | "redirectReader" | "whileCoordinating">;
}

export function brokerMetrics(
  metrics: Metrics,
  metadata: BrokerContext["metadata"],
  processUsage?: () => ProcessUsage,
): BrokerMetrics {
  return {
    processUsage,
    topics: new TopicTraffic(metrics, () => metadata.image),
    producedRecords: new ReadableCounter(metrics, "varve_produced_records_total", "Records that were appended."),
    producedBytes: new ReadableCounter(
      metrics,
      "varve_produced_bytes_total",
      "Bytes of record batches that were appended.",
    ),
    producedBatches: metrics.counter({
      name: "varve_produced_batches_total",
      help: "Record batches that were appended.",
    }),
    rejectedBatches: metrics.counter({
      name: "varve_refused_batches_total",
      help: "Record batches rejected, by error code.",
      labels: ["code"],
    }),
    fetchedBytes: new ReadableCounter(
      metrics,
      "varve_fetched_bytes_total",
      "Bytes of record batches returned by fetches.",
    ),
    followerFetchedBytes: metrics.counter({
      name: "varve_follower_fetched_bytes_total",
      help: "Fetched bytes that this broker served as a follower.",
    }),
    redirectedFetches: metrics.counter({
      name: "varve_fetch_redirects_total",
      help: "Partitions for which a consumer was sent to a follower in its rack.",
    }),
  };
}
