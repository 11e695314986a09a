// A read barrier on the cluster metadata, which keeps a deposed leader from serving stale state.

import { type Failure, failureOf } from "@varve/model";
import { attempt } from "../attempt.ts";
import type { BrokerContext } from "../context.ts";

/** How long the barrier waits for the controllers. */
export const leadershipDoubtMsMax = 10_000;

/**
 * Resolves when this broker has applied all metadata that was committed before the call.
 * @returns OFFSET_NOT_AVAILABLE if no controller responds in time.
 */
export async function awaitCurrentMetadata({ clock, link, metadata }: BrokerContext, signal: AbortSignal): Promise<Failure | undefined> {
  try {
    await attempt(clock, leadershipDoubtMsMax, signal, async (within) => metadata.waitImage(await link.committedIndex(within), within));
    return undefined;
  } catch (error) {
    if (signal.aborted) throw error;
    return { code: "OFFSET_NOT_AVAILABLE", message: `no controller says whether this broker still leads: ${failureOf(error).message}` };
  }
}
