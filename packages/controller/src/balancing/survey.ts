// Asks brokers for the sizes of their logs and for their spare disk space.

import type { ConnectPeer, LogSizes } from "@varve/api";
import type { BrokerImage } from "@varve/metadata";
import { failureOf, type PartitionId } from "@varve/model";
import { anySignal, type Clock } from "@varve/runtime";

/** The timeout for asking a broker for its log sizes. It is granted once, and again for every 10,000 partitions. */
const queryTimeoutMs = 2_000;

export interface SurveyPorts {
  readonly clock: Clock;
  readonly connect: ConnectPeer | undefined;
}

/**
 * Asks a broker for its log sizes and spare disk space.
 * @returns undefined if the broker is fenced, or does not respond in time.
 */
export async function querySizes(
  { clock, connect }: SurveyPorts,
  { id, clusterAddress, isFenced }: BrokerImage,
  partitions: readonly PartitionId[],
  signal: AbortSignal,
): Promise<LogSizes | undefined> {
  // A single node has nothing to move.
  if (connect === undefined) return { spareBytes: 0, sizes: partitions.map(() => 0) };
  if (isFenced || clusterAddress === "") return undefined;
  const connection = connect(clusterAddress, id);
  const timer = clock.setTimer(queryTimeoutMs * (1 + partitions.length / 10_000), () => void connection.close());
  try {
    // A derived signal keeps one listener per broker off the caller's own.
    const response = await connection.node.logSizes(partitions, anySignal([signal]));
    return response.sizes.length === partitions.length ? response : undefined;
  } catch (error) {
    signal.throwIfAborted();
    failureOf(error);
    return undefined;
  } finally {
    timer.cancel();
    void connection.close();
  }
}
