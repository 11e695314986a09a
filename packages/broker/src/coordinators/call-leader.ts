// Bounds a call to a partition's leader or a coordinator, so that one that hangs holds it up only
// until its successor is elected.

import type { MetadataImage } from "@varve/metadata";
import { ClusterError, type NodeId } from "@varve/model";
import { attempt } from "../calls/attempt.ts";
import type { BrokerContext } from "../context.ts";

/** How often a pending call checks whether its target broker was deposed. Most calls end before the first check. */
const checkIntervalMs = 100;

/**
 * Calls the broker `nodeId` with a timeout, as `attempt` does, and gives up early if that broker is deposed.
 * @throws also NETWORK_EXCEPTION once the broker is deposed. The outcome is then unknown.
 */
export function callLeader<T>(
  { clock, metadata, nodeId: localId }: Pick<BrokerContext, "clock" | "metadata" | "nodeId">,
  nodeId: NodeId,
  timeoutMs: number,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  if (nodeId === localId) return attempt(clock, timeoutMs, signal, work);
  let before = metadata.image;
  return attempt(clock, timeoutMs, signal, work, (fail) => {
    const check = () => {
      if (wasDeposed(nodeId, before, metadata.image))
        return fail(new ClusterError("NETWORK_EXCEPTION", `broker ${nodeId} was deposed before it responded`));
      before = metadata.image;
      timer = clock.setTimer(checkIntervalMs, check);
    };
    let timer = clock.setTimer(checkIntervalMs, check);
    return () => timer.cancel();
  });
}

/**
 * Whether the broker has lost a leadership and left that partition's ISR, which it does not in an orderly
 * handover. A demotion counts too, since min ISR may keep a demoted broker in the ISR.
 */
function wasDeposed(nodeId: NodeId, before: MetadataImage, after: MetadataImage): boolean {
  if (after.topics === before.topics) return false;
  const isDemoted = after.brokers.get(nodeId)?.demotion !== undefined;
  for (const topic of after.topics.changesSince(before.topics)) {
    if (topic.kind !== "changed") continue;
    for (const change of topic.after.partitions.changesSince(topic.before.partitions)) {
      if (change.kind !== "changed" || change.before.leader !== nodeId) continue;
      if (!change.after.inSyncReplicas.includes(nodeId) || (isDemoted && change.after.leader !== nodeId)) return true;
    }
  }
  return false;
}
