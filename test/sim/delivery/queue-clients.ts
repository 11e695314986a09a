// The SDK clients that send and work on jobs.

import { CommitUnknownError, type Varve } from "@varve/client";
import { sleep } from "@varve/runtime";
import type { ClientContext } from "../clients/client.ts";
import type { DeliveryPlan } from "./plan.ts";
import type { QueueChecker } from "./queue-checker.ts";
import { deadLetterTopic, jobsTopic } from "./topics.ts";
import { Rollback } from "./transaction-clients.ts";

export const queueGroup = "workers";
const keyCount = 5;

/** Sends a few jobs: plain, delayed, or in a transaction that may abort. */
export async function sendJobs({ random }: ClientContext, varve: Varve, checker: QueueChecker): Promise<void> {
  const style = random.pick(["plain", "plain", "delayed", "transaction"]);
  const delayMs = style === "delayed" ? random.integer(100, 6_000) : 0;
  const jobs = Array.from({ length: random.integer(1, 4) }, () => checker.send(`k${random.below(keyCount)}`, delayMs));
  const records = jobs.map(({ key, id }) => ({ key, value: String(id) }));
  try {
    if (style !== "transaction") await varve.send(jobsTopic, records, delayMs === 0 ? {} : { delayMs });
    else {
      await varve.transaction(
        async (tx) => {
          await tx.send(jobsTopic, records);
          if (random.chance(0.4)) throw new Rollback();
        },
        { id: "jobs", timeoutMs: 3_000 },
      );
    }
    for (const job of jobs) job.isStored = "yes";
  } catch (error) {
    if (style === "transaction" && !(error instanceof CommitUnknownError)) for (const job of jobs) job.isStored = "no";
    throw error;
  }
}

export async function work(
  { ports, random, shared }: ClientContext,
  varve: Varve,
  checker: QueueChecker,
  { orderByKey, lockMs, attempts, backoffMs }: DeliveryPlan,
  signal: AbortSignal,
): Promise<void> {
  const { world } = shared;
  const settings = {
    lockMs,
    orderBy: orderByKey ? "key" : undefined,
    retry: { attempts, backoffMs },
    deadLetter: deadLetterTopic,
  } as const;
  const onError = (error: { code?: string }) => world.trace.count(`delivery.job-error.${error.code ?? "rollback"}`);
  await varve.work(jobsTopic, { ...settings, group: queueGroup, concurrency: 3, signal, onError }, async (job) => {
    const tracked = checker.started(Number(job.text()), job.offset, job.deliveryCount);
    world.trace.count(job.deliveryCount === 1 ? "delivery.job-started" : "delivery.job-redelivered");
    // Some jobs outlast their lock unless it is renewed.
    await sleep(ports.clock, random.chance(0.05) ? 1.5 * lockMs : random.exponential(50));
    const action = random.fraction();
    if (action < 0.1) throw new Rollback();
    if (action < 0.2) return job.release({ delayMs: random.below(1_000) });
    if (action < 0.25) return job.reject("on purpose");
    tracked.acceptAskedMs ??= world.nowMs;
    await job.accept();
    checker.accepted(tracked, job.deliveryCount);
  });
}
