// Metrics of the connection host, by protocol.

import type { ProtocolName } from "@varve/model";
import type { Metrics } from "@varve/runtime";
import type { ProtocolTotals } from "./services.ts";

/**
 * Registers the listener's metrics.
 * @returns a function that counts a connection that the node closed.
 */
export function hostMetrics(
  metrics: Metrics,
  protocols: ReadonlyMap<ProtocolName, { readonly totals: ProtocolTotals }>,
  output: { readonly heldBytes: number },
): (protocol: ProtocolName, reason: string) => void {
  const labels = ["protocol"] as const;
  const series = (total: keyof ProtocolTotals) => () =>
    Array.from(protocols, ([protocol, { totals }]) => ({ labels: { protocol }, value: totals[total] }));
  metrics.gauge(
    { name: "varve_protocol_connections", help: "Open connections of the protocol gateways.", labels },
    series("connections"),
  );
  metrics.gauge(
    { name: "varve_protocol_received_bytes_total", help: "Bytes from the gateways' clients.", labels, type: "counter" },
    series("receivedBytes"),
  );
  metrics.gauge(
    { name: "varve_protocol_sent_bytes_total", help: "Bytes to the gateways' clients.", labels, type: "counter" },
    series("sentBytes"),
  );
  metrics.gauge(
    { name: "varve_protocol_output_bytes", help: "Memory held by output that the gateways' clients have not read." },
    () => output.heldBytes,
  );
  const closed = metrics.counter({
    name: "varve_protocol_closed_connections_total",
    help: "Connections that a protocol gateway closed with an error, by reason.",
    labels: ["protocol", "reason"],
  });
  return (protocol, reason) => closed.add(1, { protocol, reason });
}
