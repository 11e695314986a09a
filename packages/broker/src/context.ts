// The components and metrics passed to every request handler.

import type { LogStore } from "@varve/log";
import type { Compression, NodeId, ServerConfig } from "@varve/model";
import type { Clock, Counter, Disk, Metrics } from "@varve/runtime";
import type { ControllerLink } from "./controller-link/controller-link.ts";
import type { PeerLinks } from "./coordinators/peer-links.ts";
import type { FetchBudget } from "./fetch-budget.ts";
import type { Membership } from "./membership/membership.ts";
import type { AppliedMetadata } from "./metadata/applied-metadata.ts";
import type { Partitions } from "./partitions.ts";
import type { ProducerIds } from "./producer-ids.ts";
import type { RequestDeadlines } from "./request-deadlines.ts";

export interface BrokerMetrics {
  readonly producedBytes: Counter;
  readonly producedBatches: Counter;
  readonly rejectedBatches: Counter<"code">;
  readonly fetchedBytes: Counter;
}

export interface BrokerContext {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly compression: Compression;
  readonly disk: Pick<Disk, "space">;
  readonly settings: ServerConfig;
  readonly logs: LogStore;
  readonly partitions: Partitions;
  /** The locally applied metadata. */
  readonly metadata: Pick<AppliedMetadata, "image" | "waitImage">;
  readonly link: ControllerLink;
  readonly membership: Membership;
  readonly peers: PeerLinks;
  readonly producerIds: ProducerIds;
  readonly deadlines: RequestDeadlines;
  readonly fetchBudget: FetchBudget;
  readonly metrics: BrokerMetrics;
}

export function brokerMetrics(metrics: Metrics): BrokerMetrics {
  return {
    producedBytes: metrics.counter({ name: "varve_produced_bytes_total", help: "Bytes of record batches that were appended." }),
    producedBatches: metrics.counter({ name: "varve_produced_batches_total", help: "Record batches that were appended." }),
    rejectedBatches: metrics.counter({
      name: "varve_refused_batches_total",
      help: "Record batches rejected, by error code.",
      labels: ["code"],
    }),
    fetchedBytes: metrics.counter({ name: "varve_fetched_bytes_total", help: "Bytes of record batches returned by fetches." }),
  };
}
