// Gives the consumers of a stopping node time to ack, so that a rolling restart repeats few messages.

import { type Clock, sleep } from "@varve/runtime";

const drainAcksMsMax = 2_000;
const pollMs = 20;

/** Waits until no delivery awaits an ack, or the time is over. Stop the deliveries first. */
export async function awaitAcks(clock: Clock, hasUnacked: () => boolean): Promise<void> {
  for (let waitedMs = 0; waitedMs < drainAcksMsMax && hasUnacked(); waitedMs += pollMs) await sleep(clock, pollMs);
}
