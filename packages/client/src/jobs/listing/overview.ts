// A queue's totals over its partitions, its outstanding dead letters, and whether it is held back.

import { ClusterError, parseQueueConfig, queueConfigTable } from "@varve/model";
import { inParallel } from "../../base/async/in-parallel.ts";
import { abandonable, withDeadline } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { DeadLetterCounts, type ReadBudget } from "../dead-letters/dead-letter-counts.ts";
import { queueOwner } from "../dead-letters/dead-letter-owner.ts";
import { deadLetterTopicKey, describeQueue, type QueueState } from "../queue-state/describe.ts";

const summed = [
  "depth",
  "locked",
  "delayed",
  "accepted",
  "failedDeliveries",
  "deadLettered",
  "dropped",
  "removed",
  "cancelled",
  "purged",
  "expired",
  "deduplicated",
  "filtered",
] as const;

/** The sums of the partitions' statuses. All but the first three count from the queue's start. */
export interface QueueCounts extends Readonly<Record<(typeof summed)[number], number>> {
  /** False if a partition gave no status, and is left out. */
  readonly isComplete: boolean;
  /** Those that are neither redriven nor discarded. Undefined if their topic is missing, hidden or slow to respond. */
  readonly deadLetters: number | undefined;
  /** False if `deadLetters` is an upper bound: the topic is large and partly unread, or the caller may not read it. */
  readonly isDeadLettersExact: boolean;
}

export interface QueueOverview {
  readonly counts: QueueCounts;
  readonly isPaused: boolean;
  readonly rateLimit: { readonly jobs: number; readonly intervalMs: number } | undefined;
}

/** An unavailable dead-letter topic must not hide the rest. */
const countMsMax = 1_500;
/** The same in a list, which is not polled, and so can wait for a busy node. */
const listedCountMsMax = 5_000;
/** What a list of any length spends on counts. Queues that share a dead-letter topic each read it. */
const listMsMax = 10_000;
const listBytesMax = 33_554_432;

export class Overviews {
  readonly letters: DeadLetterCounts;
  readonly #context: ClientContext;

  constructor(context: ClientContext) {
    this.#context = context;
    this.letters = new DeadLetterCounts(context);
  }

  /** Adds the overview of each queue that the caller may see, and that responds in time. */
  addTo<Row extends { readonly groupId: string }>(
    rows: readonly Row[],
    signal: AbortSignal | undefined,
  ): Promise<(Row & Partial<QueueOverview>)[]> {
    const { clock } = this.#context.ports;
    const endMs = clock.monotonicMs() + listMsMax;
    const budget = { bytes: listBytesMax };
    return inParallel(rows, async (row) => {
      const leftMs = endMs - clock.monotonicMs();
      if (leftMs <= 0) return row;
      const overview = await withDeadline(clock, leftMs, "counting jobs", signal, async (within) =>
        this.of(await describeQueue(this.#context, row.groupId, within), within, budget),
      ).catch((error: unknown) => asUnknown(error, signal));
      return { ...row, ...overview };
    });
  }

  async of(queue: QueueState, signal: AbortSignal | undefined, budget?: ReadBudget): Promise<QueueOverview> {
    const { config, partitions } = queue;
    const sumOf = (field: (typeof summed)[number]) =>
      partitions.reduce((sum, { status }) => sum + (status?.[field] ?? 0), 0);
    const letters = config[deadLetterTopicKey] ? await this.#count(queue, signal, budget) : { count: 0, isExact: true };
    const counts = {
      ...(Object.fromEntries(summed.map((field) => [field, sumOf(field)])) as Record<(typeof summed)[number], number>),
      isComplete: partitions.every(({ error }) => error === undefined),
      deadLetters: letters?.count,
      isDeadLettersExact: letters?.isExact ?? false,
    };
    // A newer broker may have more keys.
    const settings = parseQueueConfig(new Map(Object.entries(config).filter(([key]) => key in queueConfigTable)));
    const { "share.rate.limit.jobs": jobs, "share.rate.limit.interval.ms": intervalMs } = settings;
    return { counts, isPaused: settings["share.paused"], rateLimit: jobs > 0 ? { jobs, intervalMs } : undefined };
  }

  #count(queue: QueueState, signal: AbortSignal | undefined, budget: ReadBudget | undefined) {
    return withDeadline(
      this.#context.ports.clock,
      budget ? listedCountMsMax : countMsMax,
      "counting dead letters",
      signal,
      (within) => abandonable(this.letters.count(queueOwner(queue), within, budget), within),
    ).catch((error: unknown) => asUnknown(error, signal));
  }
}

function asUnknown(error: unknown, signal: AbortSignal | undefined): undefined {
  if (signal?.aborted || !(error instanceof ClusterError)) throw error;
}
