// What a listener counts. Labels take the values that stand here and no others.

import type { Counter, Metrics } from "@varve/runtime";

export type PeerMethod = "controller" | "quorum" | "snapshot" | "metadata" | "replicate" | "presence";
export type ServedMethod = "produce" | "fetch" | "admin" | "groups" | "heartbeat" | "health" | PeerMethod;
export type RefusalReason = "malformed" | "credit" | "memory" | "in-flight" | "streams" | "idle" | "stalled" | "stranger";

export interface TransportMetrics {
  readonly requests: Counter<"method">;
  readonly receivedBytes: Counter<"method">;
  readonly sentBytes: Counter<"method">;
  /** Requests refused and streams ended because their client broke a rule or a limit. */
  readonly refusals: Counter<"reason">;
}

/** @param prefix of the names: clients' listener, or that for the other nodes. */
export function transportMetrics(
  metrics: Metrics,
  prefix: "varve_grpc" | "varve_cluster",
  gauges: { streams(): number; connections(): number },
): TransportMetrics {
  metrics.gauge({ name: `${prefix}_streams`, help: "Open streams." }, gauges.streams);
  metrics.gauge({ name: `${prefix}_connections`, help: "Connections that have an open stream." }, gauges.connections);
  return {
    requests: metrics.counter({ name: `${prefix}_requests_total`, help: "Requests taken.", labels: ["method"] }),
    receivedBytes: metrics.counter({ name: `${prefix}_received_bytes_total`, help: "Bytes of messages received.", labels: ["method"] }),
    sentBytes: metrics.counter({ name: `${prefix}_sent_bytes_total`, help: "Bytes of messages sent.", labels: ["method"] }),
    refusals: metrics.counter({
      name: `${prefix}_refusals_total`,
      help: "Requests refused and streams ended because their caller broke a rule or a limit.",
      labels: ["reason"],
    }),
  };
}
