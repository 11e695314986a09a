// Reports this node's version, disk and counters to the nodes that serve the HTTP API.

import { type NodeApi, type PeerIdentity, type SampledBacklog, sampledBacklogsMax } from "@varve/api";
import type { Broker } from "@varve/broker";
import { ClusterError } from "@varve/model";
import { DiskError, type GaugeSeries, type Ports } from "@varve/runtime";
import type { ProtocolAddresses } from "../protocol-listeners.ts";
import type { MetricTap } from "./metric-tap.ts";

export type FiguresApi = Pick<NodeApi, "nodeDetails" | "brokerSample">;

interface FigureSources {
  readonly identity: PeerIdentity;
  readonly version: string;
  readonly broker: Broker | undefined;
  readonly tap: MetricTap;
  readonly protocolAddresses: () => ProtocolAddresses;
}

export function nodeFigures(
  { clock, disk }: Pick<Ports, "clock" | "disk">,
  { identity: { nodeId, incarnation }, version, broker, tap, protocolAddresses }: FigureSources,
): FiguresApi {
  const startedMs = clock.monotonicMs();
  const uptimeMs = () => Math.floor(clock.monotonicMs() - startedMs);
  return {
    async nodeDetails() {
      const { totalBytes, freeBytes } = await disk.space().catch((error: unknown) => {
        throw error instanceof DiskError ? new ClusterError("KAFKA_STORAGE_ERROR", error.message) : error;
      });
      let logBytes = 0;
      for (const { log } of broker?.partitions() ?? []) logBytes += log.byteLength;
      const protocolListeners = Object.entries(protocolAddresses()).map(([protocol, address]) => ({
        protocol,
        address,
      }));
      return {
        version,
        uptimeMs: uptimeMs(),
        diskTotalBytes: totalBytes,
        diskFreeBytes: freeBytes,
        logBytes,
        protocolListeners,
        ...(broker && { memory: broker.memory.summary() }),
      };
    },
    async brokerSample(signal) {
      if (broker === undefined) throw new ClusterError("INVALID_REQUEST", "this node is not a broker");
      const { producedRecords, producedBytes, fetchedBytes } = await broker.api(0).describeTraffic(nodeId, signal);
      return {
        incarnation,
        uptimeMs: uptimeMs(),
        producedRecords,
        producedBytes,
        fetchedBytes,
        acceptedJobs: tap.jobs("accepted"),
        failedJobs: tap.jobs("failed"),
        deadLetteredJobs: tap.jobs("dead-lettered", "dropped"),
        groupLags: largest(tap.backlogs("varve_group_lag")),
        queueDepths: largest(tap.backlogs("varve_queue_depth")).map((queue) => ({
          ...queue,
          ...broker.queueRatesOf(queue.groupId, queue.topicName),
        })),
      };
    },
  };
}

function largest(series: readonly GaugeSeries<"group" | "topic">[]): readonly SampledBacklog[] {
  return series
    .slice(0, sampledBacklogsMax)
    .map(({ labels, value }) => ({ groupId: labels.group, topicName: labels.topic, size: value }));
}
