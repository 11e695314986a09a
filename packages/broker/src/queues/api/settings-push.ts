// Tells a group's leaders at once that its settings have changed, or that it is deleted.

import { reservationLeaseMs, type StoredQueue } from "@varve/coordinators";
import { failureOf } from "@varve/model";
import { sleep } from "@varve/runtime";
import { attempt } from "../../calls/attempt.ts";
import { queueStatuses } from "../monitoring/queue-statuses.ts";
import type { QueueContext } from "../queue-context.ts";

const pushTimeoutMs = 2_000;

/**
 * Makes a group's partition leaders learn that its settings have changed, or that it was deleted. Each
 * leader is asked for its status. That makes the leader write its state to the coordinator, whose
 * response carries the change. An unreachable leader learns of the change from its next write.
 * @param isReserved whether a leader may be delivering jobs without contacting the coordinator, which it
 *   can do for `reservationLeaseMs`. If a leader is unreachable, the call then waits that long, so that
 *   no job is delivered under the old settings afterwards.
 */
export async function pushChange(
  context: QueueContext,
  queue: StoredQueue,
  isReserved: boolean,
  signal: AbortSignal,
): Promise<void> {
  const { clock } = context.broker;
  const lapseMs = clock.monotonicMs() + reservationLeaseMs;
  const push = (within: AbortSignal) => queueStatuses(context, queue, within);
  const rows = await attempt(clock, pushTimeoutMs, signal, push).catch((error) => void failureOf(error));
  const isTold = rows?.every(({ status }) => status.kind === "ok" || status.failure.code === "GROUP_ID_NOT_FOUND");
  if (isReserved && !isTold) await sleep(clock, Math.max(0, lapseMs - clock.monotonicMs()), signal);
}
