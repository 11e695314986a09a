// What remains of a hold at a released broker: the jobs that the member never received go back to the queue, so that
// later ones do not overtake them.

import { type Acknowledgement, type HoldRequest, isReceived, type QueueApi } from "@varve/api";
import { failureOf, type Offset } from "@varve/model";

const pageJobs = 1_000;

/** Other members' jobs are listed too, and the broker rejects their return. @throws {ClusterError} NETWORK_EXCEPTION */
export async function returnUnreceived(
  queues: Pick<QueueApi, "acknowledge" | "listJobs">,
  { groupId, memberId, partitions, received }: HoldRequest,
  signal: AbortSignal,
): Promise<undefined> {
  const action = { kind: "return" } as const;
  for (const [at, id] of partitions.entries()) {
    try {
      for (let fromOffset: Offset | undefined = 0 as Offset; fromOffset !== undefined; ) {
        const page = await queues.listJobs({ groupId, id, fromOffset, limit: pageJobs, states: ["locked"] }, signal);
        const acknowledgements = page.jobs
          .filter(({ offset, deliveryCount }) => !isReceived(received[at]!, offset, deliveryCount))
          .map(
            ({ offset, deliveryCount }): Acknowledgement => ({
              id,
              firstOffset: offset,
              lastOffset: offset,
              deliveryCount,
              action,
            }),
          );
        if (acknowledgements.length > 0) await queues.acknowledge({ groupId, memberId, acknowledgements }, signal);
        fromOffset = page.nextOffset;
      }
    } catch (error) {
      // A partition that has not started has no locks, and the next acquire meets any other failure.
      if (failureOf(error).code === "NETWORK_EXCEPTION") throw error;
    }
  }
}
