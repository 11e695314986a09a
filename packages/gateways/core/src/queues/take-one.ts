// Takes a single job, for a client that polls.

import type { GatewayPorts } from "../options.ts";
import type { ReceivedJob } from "./held-job.ts";
import type { HeldJobs } from "./held-jobs.ts";
import { JobReader, type JobSink, outageMs } from "./job-reader.ts";
import { isOutage } from "./leader-link.ts";
import { bytesPerTakeMax } from "./limits.ts";

/**
 * The caller must retain `held`, and settle the job.
 * @param waitMs how long to wait if there is none.
 * @throws {ClusterError} also after an outage of some seconds; the signal's reason.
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
  const sink: JobSink = {
    demand: () => ({ jobs: 1, bytes: bytesPerTakeMax, mayWait: true }),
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
    signal.removeEventListener("abort", abort);
  }
}
