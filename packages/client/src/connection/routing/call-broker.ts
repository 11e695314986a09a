// Sends a request to one chosen broker.

import { ClusterError, type NodeId } from "@varve/model";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { Connection } from "../brokers/connections.ts";
import type { ClientContext } from "../client-context.ts";

/**
 * Calls the broker with this id once, within `requestTimeoutMs`.
 * @throws {ClusterError} BROKER_NOT_AVAILABLE if the broker is unknown or down.
 */
export async function callBroker<T>(
  context: ClientContext,
  brokerId: NodeId,
  call: (connection: Connection, signal: AbortSignal) => Promise<T>,
  signal: AbortSignal | undefined,
): Promise<T> {
  const { brokers, ports, requestTimeoutMs } = context;
  if (brokers.awaitsFirstContact) await brokers.describeCluster(`looking for broker ${brokerId}`, signal);
  const address = brokers.addressOf(brokerId);
  if (address === undefined)
    throw new ClusterError("BROKER_NOT_AVAILABLE", `the cluster has no broker ${brokerId}, or it is down`);
  return withDeadline(ports.clock, requestTimeoutMs, `calling broker ${brokerId}`, signal, (within) =>
    brokers.call(address, (connection) => call(connection, within)),
  );
}
