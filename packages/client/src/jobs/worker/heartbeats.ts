// Lists a worker as a member of its group. Jobs do not depend on it, so failures are only retried.

import type { QueueHeartbeatRequest, QueueHeartbeatResponse } from "@varve/api";
import { sleep } from "@varve/runtime";
import type { ClientContext } from "../../connection/client-context.ts";

const retryMs = 5_000;
/** The shortest interval between heartbeats, in case a broker asks for one that would be a busy loop. */
const intervalMsMin = 100;

export interface HeartbeatOptions {
  readonly context: ClientContext;
  readonly member: Omit<QueueHeartbeatRequest, "isLeaving">;
  /** When this signal aborts, the member sends a last heartbeat that leaves the group. */
  readonly closing: AbortSignal;
  /** Aborting this signal cancels the heartbeat in flight. */
  readonly ended: AbortSignal;
  /** Called after each heartbeat with the coordinator's response, or with undefined if the heartbeat failed. */
  readonly onResponse: (response: QueueHeartbeatResponse | undefined) => void;
}

/** Sends a queue member's heartbeats until `closing` aborts, and then leaves the group. Never rejects. */
export async function sendHeartbeats({ context, member, closing, ended, onResponse }: HeartbeatOptions): Promise<void> {
  const send = (isLeaving: boolean) =>
    context.brokers
      .lookUp(
        `sending a heartbeat to queue ${member.groupId}`,
        ({ queues }, signal) => queues.queueHeartbeat({ ...member, isLeaving }, signal),
        ended,
      )
      .catch(() => undefined);
  while (!closing.aborted) {
    const response = await send(false);
    if (!closing.aborted) onResponse(response);
    await sleep(context.ports.clock, Math.max(intervalMsMin, response?.heartbeatIntervalMs ?? retryMs), closing).catch(
      () => {},
    );
  }
  await send(true);
}
