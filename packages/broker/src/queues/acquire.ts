// Handles Acquire: locks jobs from the requested partitions in turn, waits if there are none, and
// responds once the locks are durable.

import type { AcquiredJobs, AcquiredRange, AcquireRequest, Outcome } from "@varve/api";
import { acquireRecordsMax, type Compression, failureOf, type Offset, type QueueSettings } from "@varve/model";
import { type Clock, turn } from "@varve/runtime";
import { JobBatches } from "./job-batches.ts";
import { acquireBytesMax, acquireWaitMsMax } from "./limits.ts";
import type { Allowance, LoadedQueue, Share, TakenRun } from "./loaded-queue.ts";
import { failed } from "./outcomes.ts";
import { instant, type QueueContext } from "./queue-context.ts";
import { isStale, type QueueRegistry } from "./queue-registry.ts";

/** One partition's part of a request. */
interface Claim extends Share {
  readonly queue: LoadedQueue | undefined;
  /** Those under which the jobs were chosen. */
  settings: QueueSettings | undefined;
  error: unknown;
}

interface Choice {
  /** A time before the first lock. */
  readonly chosenMs: number;
  /** What the jobs leave of the response's size limit. */
  readonly spareBytes: number;
}

export class Acquirer {
  readonly #clock: Clock;
  readonly #registry: QueueRegistry;
  readonly #compression: Compression;

  constructor({ broker }: QueueContext, registry: QueueRegistry) {
    this.#clock = broker.clock;
    this.#registry = registry;
    this.#compression = broker.compression;
  }

  async acquire(request: AcquireRequest, receivedMs: number, signal: AbortSignal): Promise<Outcome<AcquiredJobs>[]> {
    const deadlineMs = receivedMs + Math.min(request.maxWaitMs, acquireWaitMsMax);
    for (let isRetry = false; ; isRetry = true) {
      const claims = await Promise.all(request.partitions.map((id) => this.#claim(request, id)));
      const { chosenMs, spareBytes } = await this.#choose(request, claims, deadlineMs, signal);
      await Promise.all(claims.map(commit));
      // Settings arrive with a write. Jobs chosen under older ones could violate a new share.order.
      const isOutdated = claims.some(
        ({ queue, settings }) => settings !== undefined && settings !== queue!.jobs.settings,
      );
      if (signal.aborted || isOutdated || (!isRetry && claims.some(({ error }) => isStale(error)))) {
        for (const claim of claims) this.#giveBack(request.memberId, claim);
        signal.throwIfAborted();
        continue;
      }
      const batches = new JobBatches(this.#compression, request.storedCodecs ?? [], spareBytes);
      return claims.map((claim) => this.#outcome(claim, batches, Math.floor(chosenMs - receivedMs)));
    }
  }

  async #claim({ groupId, from }: AcquireRequest, id: AcquireRequest["partitions"][number]): Promise<Claim> {
    const claim = { queue: undefined, taken: [], hasSuspects: false, settings: undefined, error: undefined };
    return this.#registry.get(groupId, id, from).then(
      (queue) => {
        queue.jobs.times.noteUse(instant(this.#clock));
        return { ...claim, queue };
      },
      (error) => ({ ...claim, error }),
    );
  }

  /** Returns once a partition has yielded a job, a suspect or an error. */
  async #choose(
    request: AcquireRequest,
    claims: readonly Claim[],
    deadlineMs: number,
    signal: AbortSignal,
  ): Promise<Choice> {
    const records = Math.min(request.maxRecords, acquireRecordsMax);
    const queues = claims.flatMap(({ queue }) => queue ?? []);
    for (;;) {
      const startMs = this.#clock.monotonicMs();
      if (signal.aborted) return { chosenMs: startMs, spareBytes: 0 };
      const bytes = Math.min(request.maxBytes, request.bytesMaxNow?.() ?? acquireBytesMax, acquireBytesMax);
      const allowance: Allowance = { records, bytes, taken: 0, concurrency: request.concurrency };
      // The second pass spends what partitions with few jobs left of their share.
      await takeShares(request.memberId, claims, allowance);
      if (allowance.taken > 0) await takeShares(request.memberId, claims, allowance);
      const isOver = claims.length === 0 || this.#clock.monotonicMs() >= deadlineMs;
      if (allowance.taken > 0 || isOver || claims.some(({ error, hasSuspects }) => error !== undefined || hasSuspects))
        return { chosenMs: startMs, spareBytes: allowance.bytes };
      for (const queue of queues) queue.changed();
      await (queues.some((queue) => queue.hasWork) ? turn(this.#clock) : this.#wait(queues, deadlineMs, signal));
    }
  }

  #wait(queues: readonly LoadedQueue[], deadlineMs: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      if (signal.aborted) return resolve();
      const wake = () => {
        timer.cancel();
        signal.removeEventListener("abort", wake);
        for (const { waiters } of queues) waiters.delete(wake);
        resolve();
      };
      const timer = this.#clock.setTimer(deadlineMs - this.#clock.monotonicMs(), wake);
      signal.addEventListener("abort", wake);
      for (const { waiters } of queues) waiters.add(wake);
    });
  }

  #giveBack(memberId: string, { queue, taken }: Claim): void {
    if (queue === undefined || queue.place.signal.aborted || taken.length === 0) return;
    const now = instant(this.#clock);
    for (const range of taken.map(rangeOf))
      queue.jobs.acknowledge(memberId, { ...range, action: { kind: "return" } }, now);
    queue.commit().catch(failureOf);
  }

  #outcome({ queue, taken, hasSuspects, error }: Claim, batches: JobBatches, waitedMs: number): Outcome<AcquiredJobs> {
    if (error !== undefined) return failed(failureOf(error));
    taken.sort((one, other) => one.records[0]!.offset - other.records[0]!.offset);
    const records = taken.flatMap((run) => run.records);
    const chunks = batches.chunksOf(records, queue!.place.leadership.leaderEpoch);
    queue!.delivered(taken);
    const lockMs = queue!.jobs.settings["share.record.lock.duration.ms"];
    return { kind: "ok", value: { ranges: taken.map(rangeOf), chunks, lockMs, waitedMs, hasSuspects } };
  }
}

/** Offers each partition with work an equal share, beginning with the one that was served longest ago. */
async function takeShares(memberId: string, claims: readonly Claim[], allowance: Allowance): Promise<void> {
  const open = claims.filter(
    ({ queue, error }) => error === undefined && (queue!.place.signal.aborted || queue!.hasWork),
  );
  open.sort((one, other) => one.queue!.lastServedMs - other.queue!.lastServedMs);
  for (const [at, claim] of open.entries()) {
    if (allowance.records <= 0) return;
    const queue = claim.queue!;
    claim.settings ??= queue.jobs.settings;
    try {
      await queue.take(memberId, Math.ceil(allowance.records / (open.length - at)), allowance, claim);
    } catch (error) {
      // Jobs that were locked before a failed read are delivered; the next request meets the error.
      if (claim.taken.length === 0) claim.error = error;
    }
  }
}

async function commit(claim: Claim): Promise<void> {
  try {
    await claim.queue?.commit();
  } catch (error) {
    claim.error = error;
  }
}

function rangeOf({ records, deliveryCount }: TakenRun): AcquiredRange {
  return { firstOffset: records[0]!.offset as Offset, lastOffset: records.at(-1)!.offset as Offset, deliveryCount };
}
