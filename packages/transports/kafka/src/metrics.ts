// Metrics of the Kafka listener.

import type { Counter, Metrics } from "@varve/runtime";

export type CloseReason = "protocol" | "error" | "idle" | "stalled" | "limit" | "login";

export interface KafkaMetrics {
  readonly requests: Counter<"api">;
  readonly receivedBytes: Counter;
  readonly sentBytes: Counter;
  readonly closedConnections: Counter<"reason">;
}

export function kafkaMetrics(metrics: Metrics, connectionCount: () => number): KafkaMetrics {
  metrics.gauge({ name: "varve_kafka_connections", help: "Open connections of Kafka clients." }, connectionCount);
  return {
    requests: metrics.counter({
      name: "varve_kafka_requests_total",
      help: "Kafka requests received, by API.",
      labels: ["api"],
    }),
    receivedBytes: metrics.counter({
      name: "varve_kafka_received_bytes_total",
      help: "Bytes received from Kafka clients.",
    }),
    sentBytes: metrics.counter({ name: "varve_kafka_sent_bytes_total", help: "Bytes sent to Kafka clients." }),
    closedConnections: metrics.counter({
      name: "varve_kafka_closed_connections_total",
      help: "Kafka connections closed by the broker, by reason.",
      labels: ["reason"],
    }),
  };
}
