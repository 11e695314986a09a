// Tells a group's leaders at once that its settings have changed, or that it is deleted.

import { reservationLeaseMs, type StoredQueue } from "@varve/coordinators";
import { failureOf } from "@varve/model";
import { sleep } from "@varve/runtime";
import { attempt } from "../../attempt.ts";
import { queueStatuses } from "../monitoring/queue-statuses.ts";
import type { QueueContext } from "../queue-context.ts";

const pushTimeoutMs = 2_000;

/**
 * A status makes each leader write, and so learn of the change. One that is missed learns from its next write.
 * @param isReserved a leader may deliver without a write, so this outlasts the reservation of one that is missed.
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
