// Takes a single job, for a client that polls.

import type { Timer } from "@varve/runtime";
import type { GatewayPorts } from "../options.ts";
import type { ReceivedJob } from "./held-job.ts";
import type { HeldJobs } from "./held-jobs.ts";
import { JobReader, type JobSink, outageMs } from "./job-reader.ts";
import { isOutage, type LeaderLink } from "./leader-link.ts";
import { bytesPerTakeMax } from "./limits.ts";

/**
 * How long a poll waits for the subscriptions at all leaders to open. Otherwise the fastest leader would serve
 * every poll.
 */
const openingMsMax = 100;

/**
 * Acquires a single job from a queue, or returns undefined if there is none. The caller must
 * acknowledge the job.
 * @param held tracks this node's locked jobs in the queue. Keep it open with `held.retain()`.
 * @param waitMs how long to wait if the queue is empty.
 * @throws {ClusterError} at once if the error is not retriable, and otherwise after twice `outageMs`;
 *   the signal's reason.
 */
export async function takeOne(
  ports: GatewayPorts,
  held: HeldJobs,
  { ifOwner, waitMs }: { readonly ifOwner: string; readonly waitMs: number },
  signal: AbortSignal,
): Promise<ReceivedJob | undefined> {
  signal.throwIfAborted();
  const result = Promise.withResolvers<ReceivedJob | undefined>();
  const end = (settle: () => void) => {
    void reader.close();
    settle();
  };
  let opening: Timer | undefined;
  const awaitsLinks = () => {
    const sinceMs = ports.clock.monotonicMs() - openingMsMax;
    if (held.links.length === 1 || !held.links.some((link) => isOpening(link) && link.openedMs > sinceMs)) return false;
    opening ??= ports.clock.setTimer(openingMsMax, () => {
      opening = undefined;
      reader.pump();
    });
    return true;
  };
  const sink: JobSink = {
    demand: () => ({ jobs: awaitsLinks() ? 0 : 1, bytes: bytesPerTakeMax, mayWait: true }),
    receive([job]) {
      if (job !== undefined) end(() => result.resolve(job));
    },
    failed(error, failingMs) {
      if (!isOutage(error) || failingMs >= 2 * outageMs) end(() => result.reject(error));
    },
  };
  const reader = new JobReader(ports, held, sink, {});
  const giveUp = () => end(() => result.resolve(undefined));
  const abort = () => end(() => result.reject(signal.reason));
  const timer = waitMs > 0 ? ports.clock.setTimer(waitMs, giveUp) : undefined;
  if (waitMs === 0) reader.whenEmpty(giveUp);
  signal.addEventListener("abort", abort);
  reader.start(ifOwner);
  try {
    return await result.promise;
  } finally {
    timer?.cancel();
    opening?.cancel();
    signal.removeEventListener("abort", abort);
  }
}

function isOpening({ ready, failingSinceMs }: LeaderLink): boolean {
  return ready.length === 0 && failingSinceMs === undefined;
}
