// What the workers of a delivery seed do with a job.

import type { Job } from "@varve/client";
import { ClusterError } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { ClientContext } from "../clients/client.ts";
import { countPath } from "./paths.ts";
import { type Delivery, type QueueChecker, rejectCause } from "./queue-checker.ts";
import { Rollback } from "./transaction-clients.ts";

/**
 * Takes some time, and then fails, rejects or accepts. It stops for a shutdown, but works on if its
 * lock is in doubt.
 */
export async function handleJob(
  context: ClientContext,
  checker: QueueChecker,
  job: Job,
  delivery: Delivery,
  lockMs: number,
): Promise<void> {
  const { ports, random, shared } = context;
  const { world } = shared;
  // Some jobs outlast their lock unless it is renewed.
  const durationMs = random.chance(0.05) ? 1.5 * lockMs : random.exponential(50);
  try {
    await sleep(ports.clock, durationMs, job.signal);
    // A paused process has had no chance to doubt its lock.
    if (!job.signal.aborted && world.nowMs <= delivery.startMs + durationMs + 2) checker.heldLock(delivery);
  } catch (error) {
    if (!(job.signal.reason instanceof ClusterError)) {
      delivery.outcome = "interrupted";
      countPath(
        world,
        job.signal.reason instanceof Rollback ? "job interrupted by a signal" : "job interrupted by close",
      );
      throw error;
    }
    await sleep(ports.clock, random.below(lockMs));
  }
  const action = random.fraction();
  // A failure after a shutdown has interrupted the job would be no attempt.
  if (action < 0.2 && !job.signal.aborted) {
    delivery.outcome = "failed";
    if (action < 0.1) throw new Rollback();
    return job.release({ delayMs: random.below(1_000) });
  }
  if (action > 0.92) {
    delivery.outcome = "rejected";
    return job.reject(rejectCause);
  }
  await acceptJob(context, checker, job, delivery);
}

export async function acceptJob(
  { random, shared }: ClientContext,
  checker: QueueChecker,
  job: Job,
  delivery: Delivery,
): Promise<void> {
  const isLate = job.signal.reason instanceof ClusterError;
  checker.accepting(delivery);
  await job.accept();
  checker.accepted(delivery);
  if (isLate) countPath(shared.world, "late accept confirmed");
  if (!random.chance(0.05)) return;
  await job.accept();
  countPath(shared.world, "repeated accept confirmed");
}
