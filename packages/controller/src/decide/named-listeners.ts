// Decides whether a broker's named listeners go into its record.

import { type BrokerRecord, listenersProblem, type MetadataImage } from "@varve/metadata";
import { ClusterError, featureLevels, type NamedListener, type NodeId } from "@varve/model";

/**
 * The named listeners to store in a broker's record. There are none at feature level 1: an older node would drop
 * them from its snapshots, and images would diverge. Heartbeats repeat the listeners, so they are stored once the
 * level has risen.
 * @throws {ClusterError} INVALID_REQUEST.
 */
export function storedListeners(
  image: MetadataImage,
  brokerId: NodeId,
  listeners: readonly NamedListener[] = [],
): Pick<BrokerRecord, "listeners"> {
  const problem = listenersProblem(listeners);
  if (problem !== undefined) throw new ClusterError("INVALID_REQUEST", `broker ${brokerId}: ${problem}`);
  return listeners.length === 0 || image.featureLevel < featureLevels.namedListeners ? {} : { listeners };
}
