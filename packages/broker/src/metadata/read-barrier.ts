// A read barrier on the cluster metadata, which keeps a deposed leader from serving stale state.

import { type Failure, failureOf } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { attempt } from "../calls/attempt.ts";
import type { AppliedMetadata } from "./applied-metadata.ts";

/** The members of a broker's context that a read barrier uses. */
export interface BarrierContext {
  readonly clock: Clock;
  readonly link: { committedIndex(signal: AbortSignal): Promise<number> };
  readonly metadata: Pick<AppliedMetadata, "waitImage">;
}

/** How long a broker waits for the controllers to confirm that its metadata is current (a read barrier). */
export const leadershipDoubtMsMax = 10_000;

/**
 * Resolves when this broker has applied all metadata that was committed before the call.
 * @throws {ClusterError} REQUEST_TIMED_OUT or NOT_CONTROLLER if no controller responds in time; the
 * signal's reason.
 */
export function readBarrier({ clock, link, metadata }: BarrierContext, signal: AbortSignal): Promise<void> {
  return attempt(clock, leadershipDoubtMsMax, signal, async (within) =>
    metadata.waitImage(await link.committedIndex(within), within),
  );
}

/**
 * Waits until this broker's metadata is current, as `readBarrier` does, but returns the error instead of throwing
 * it.
 * @returns OFFSET_NOT_AVAILABLE if no controller responds in time.
 */
export async function awaitCurrentMetadata(context: BarrierContext, signal: AbortSignal): Promise<Failure | undefined> {
  try {
    await readBarrier(context, signal);
    return undefined;
  } catch (error) {
    if (signal.aborted) throw error;
    return {
      code: "OFFSET_NOT_AVAILABLE",
      message: `no controller says whether this broker still leads: ${failureOf(error).message}`,
    };
  }
}
