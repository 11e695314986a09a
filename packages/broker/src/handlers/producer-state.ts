// Gives a follower with an empty log the producer state at its start, so that it needs no object store.

import type { ProducerStateQuery, ReplicaStart } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { BrokerContext } from "../context.ts";

/**
 * Returns the producer state at an offset, for a follower that starts with an empty log.
 * @throws {ClusterError} unless this broker leads the partition in that epoch.
 */
export async function producerState(
  { partitions }: BrokerContext,
  { id, leaderEpoch, offset }: ProducerStateQuery,
): Promise<ReplicaStart> {
  const led = partitions.led(id, leaderEpoch);
  if (led.kind === "failed") throw new ClusterError(led.failure.code, led.failure.message);
  const { log } = led.partition;
  const isLocal = () => log.logStart <= offset && offset <= log.logEnd;
  const snapshot = isLocal() ? await log.tiering.producersAt(offset) : undefined;
  return isLocal() ? { offset, snapshot } : { offset: log.logStart };
}
