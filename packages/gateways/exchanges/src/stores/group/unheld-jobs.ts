// Waits for the messages of a failed node to return, so that a queue's sole consumer starts with them.
//
// Their locks have lost their hold, and expire. Those of a live node do not, so a cancelled consumer delays nothing.

import type { RawJobs } from "@varve/client";
import type { GatewayPorts } from "@varve/gateway";
import { offsetZero } from "@varve/model";
import { sleep } from "@varve/runtime";
import { type GroupPlace, unackedMessagesMax } from "./layout.ts";

const pollMs = 200;
/**
 * The longest wait for a failed node's locks to expire. An SDK worker's locks look the same, and may be
 * renewed forever.
 */
const waitMsMax = 30_000;

export async function awaitUnheldJobs(
  { clock, logger }: GatewayPorts,
  jobs: RawJobs,
  { groupId, topic }: GroupPlace,
  partitionCount: number,
  signal: AbortSignal,
): Promise<void> {
  const untilMs = clock.monotonicMs() + waitMsMax;
  const query = { groupId, fromOffset: offsetZero, states: ["locked"], skipsHeld: true } as const;
  for (let partition = 0; partition < partitionCount; partition += 1) {
    const list = (limit: number) => jobs.summaries({ topic, partition }, { ...query, limit }, signal);
    const page = await list(unackedMessagesMax);
    if (!page?.jobs.length) continue;
    logger.info("a consumer waits for the messages that its predecessor has not acknowledged", { queue: groupId });
    const last = page.nextOffset === undefined ? page.jobs.at(-1)!.offset : Number.POSITIVE_INFINITY;
    while (clock.monotonicMs() < untilMs && (await list(1))?.jobs.some(({ offset }) => offset <= last))
      await sleep(clock, pollMs, signal);
  }
}
