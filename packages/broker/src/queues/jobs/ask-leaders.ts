// Sends a queue coordinator's questions about partitions to their leaders.

import type { InspectedJob, JobInspection, LogBounds, Outcome } from "@varve/api";
import { failureOf, type NodeId, type PartitionId } from "@varve/model";
import { anySignal } from "@varve/runtime";
import { attempt } from "../../calls/attempt.ts";
import type { BrokerContext } from "../../context.ts";
import { logBounds } from "../../group-lag/log-bounds.ts";
import type { QueueContext } from "../queue-context.ts";
import { failed } from "../routing/outcomes.ts";

const callPartitionsMax = 1_000;
const boundsTimeoutMs = 2_000;

/**
 * Asks the partitions' leaders about a job. Returns one outcome per entry of `inspection.partitions`, in
 * order.
 */
export async function inspectAtLeaders(
  { broker, router }: QueueContext,
  inspection: JobInspection,
  signal: AbortSignal,
): Promise<Outcome<InspectedJob>[]> {
  const outcomes = new Array<Outcome<InspectedJob>>(inspection.partitions.length);
  const rows = inspection.partitions.map((partition, at) => ({ ...partition, at }));
  const ask = async ([leader, partitions]: [NodeId, typeof rows]) => {
    const found = await router
      .toNode(leader, signal, (peer, within) => peer.inspectJobs({ ...inspection, partitions }, within))
      .catch((error) => partitions.map(() => failed(failureOf(error))));
    for (const [index, { at }] of partitions.entries()) outcomes[at] = found[index]!;
  };
  await Promise.all(byLeader(broker, rows).map(ask));
  return outcomes;
}

/** Asks the partitions' leaders where their logs start and end. Omits partitions whose leaders do not respond. */
export async function boundsAtLeaders(
  broker: BrokerContext,
  ids: readonly PartitionId[],
  signal: AbortSignal,
): Promise<LogBounds[]> {
  const ask = async ([leader, rows]: [NodeId, { readonly id: PartitionId }[]]) => {
    const led = rows.map(({ id }) => id);
    if (leader === broker.nodeId) return logBounds(broker.partitions, led);
    const call = async (within: AbortSignal) => broker.peers.node(leader).logBounds(led, within);
    return attempt(broker.clock, boundsTimeoutMs, anySignal([signal]), call).catch((error) => {
      failureOf(error);
      return [];
    });
  };
  const rows = ids.map((id) => ({ id }));
  return (await Promise.all(byLeader(broker, rows).map(ask))).flat();
}

/**
 * Groups rows into calls of bounded size to their partitions' leaders. A partition without a leader goes
 * to this broker, which returns the right error.
 */
function byLeader<Row extends { readonly id: PartitionId }>(
  { metadata, nodeId }: BrokerContext,
  rows: readonly Row[],
): [NodeId, Row[]][] {
  const leaderOf = ({ id }: Row) =>
    metadata.image.topics.get(id.topicId)?.partitions.get(id.partition)?.leader ?? nodeId;
  const calls: [NodeId, Row[]][] = [];
  for (const [leader, led] of Map.groupBy(rows, leaderOf))
    while (led.length > 0) calls.push([leader, led.splice(0, callPartitionsMax)]);
  return calls;
}
