// Listener metrics and their fixed label values.

import type { Counter, Metrics } from "@varve/runtime";

export type PeerMethod = "controller" | "coordination" | "quorum" | "snapshot" | "metadata" | "replicate" | "presence";
export type ServedMethod =
  | "produce"
  | "fetch"
  | "admin"
  | "keys"
  | "groups"
  | "heartbeat"
  | "transactions"
  | "acquire"
  | "queues"
  | "health"
  | "login"
  | "security"
  | "publish"
  | "subscribe"
  | "reflection"
  | "pull"
  | "acknowledge"
  | PeerMethod;
export type RejectionReason =
  | "malformed"
  | "credit"
  | "memory"
  | "in-flight"
  | "streams"
  | "connections"
  | "resets"
  | "idle"
  | "stalled"
  | "stranger";

export interface TransportMetrics {
  readonly requests: Counter<"method">;
  readonly receivedBytes: Counter<"method">;
  readonly sentBytes: Counter<"method">;
  /** Requests rejected and streams closed for a protocol violation or an exceeded limit. */
  readonly rejections: Counter<"reason">;
}

/**
 * Registers a listener's metrics.
 * @param prefix `varve_grpc` for the client listener, `varve_cluster` for the cluster listener, or a protocol's.
 */
export function transportMetrics(
  metrics: Metrics,
  prefix: "varve_grpc" | "varve_cluster" | "varve_pubsub",
  gauges: { streams(): number; connections(): number },
): TransportMetrics {
  metrics.gauge({ name: `${prefix}_streams`, help: "Open streams." }, gauges.streams);
  metrics.gauge({ name: `${prefix}_connections`, help: "Connections that have an open stream." }, gauges.connections);
  return {
    requests: metrics.counter({ name: `${prefix}_requests_total`, help: "Requests accepted.", labels: ["method"] }),
    receivedBytes: metrics.counter({
      name: `${prefix}_received_bytes_total`,
      help: "Bytes of messages received.",
      labels: ["method"],
    }),
    sentBytes: metrics.counter({
      name: `${prefix}_sent_bytes_total`,
      help: "Bytes of messages sent.",
      labels: ["method"],
    }),
    rejections: metrics.counter({
      name: `${prefix}_refusals_total`,
      help: "Requests rejected and streams closed for a protocol violation or an exceeded limit.",
      labels: ["reason"],
    }),
  };
}
