// Lists a worker as a member of its group. Jobs do not depend on it, so failures are only retried.

import type { QueueHeartbeatRequest, QueueHeartbeatResponse } from "@varve/api";
import { sleep } from "@varve/runtime";
import type { ClientContext } from "../../connection/client-context.ts";

const retryMs = 5_000;
/** A guard against a broker that asks for a busy loop. */
const intervalMsMin = 100;

export interface HeartbeatOptions {
  readonly context: ClientContext;
  readonly member: Omit<QueueHeartbeatRequest, "isLeaving">;
  /** Ends the heartbeats with one that leaves the group. */
  readonly closing: AbortSignal;
  /** Cancels the heartbeat in flight. */
  readonly ended: AbortSignal;
  /** The response is undefined after a failure. */
  readonly onResponse: (response: QueueHeartbeatResponse | undefined) => void;
}

/** Resolves when the member has left. Never rejects. */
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
