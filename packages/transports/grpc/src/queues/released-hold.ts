// What remains of a hold at a released broker: the jobs that the member never received go back to the queue, so that
// later ones do not overtake them.

import { type Acknowledgement, type HoldRequest, isReceived, type QueueApi } from "@varve/api";
import { ClusterError, type Failure, failureOf, type Offset } from "@varve/model";

const pageJobs = 1_000;

/**
 * Requeues the jobs that an older broker has locked for this member, but that never arrived. Other members' jobs
 * are listed too, and the broker rejects their return.
 * @throws {ClusterError} if retriable.
 */
export async function returnUnreceived(
  queues: Pick<QueueApi, "acknowledge" | "listJobs">,
  { groupId, memberId, partitions, received, isInDoubt }: HoldRequest,
  signal: AbortSignal,
): Promise<undefined> {
  if (!isInDoubt) return;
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
        if (acknowledgements.length > 0)
          for (const outcome of await queues.acknowledge({ groupId, memberId, acknowledgements }, signal))
            if (outcome.kind === "failed") throwIfRetriable(outcome.failure);
        fromOffset = page.nextOffset;
      }
    } catch (error) {
      throwIfRetriable(failureOf(error));
    }
  }
}

/**
 * Throws only a retriable failure. A partition that has not started has no locks, and the next acquire meets any
 * other lasting failure.
 */
function throwIfRetriable({ code, message }: Failure): void {
  const error = new ClusterError(code, message);
  if (error.retriable) throw error;
}
