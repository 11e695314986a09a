// A queue's totals over its partitions, its outstanding dead letters, and whether it is held back.

import { ClusterError, parseQueueConfig, queueConfigTable } from "@varve/model";
import { untilAborted } from "@varve/runtime";
import { inParallel } from "../../base/async/in-parallel.ts";
import { withDeadline } from "../../base/retries/deadline.ts";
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

/**
 * A queue's job counts, summed over its partitions. `depth` (unfinished jobs), `locked` and `delayed`
 * are current numbers; the other sums are totals since the queue started.
 */
export interface QueueCounts extends Readonly<Record<(typeof summed)[number], number>> {
  /** Whether the counts cover every partition. False if a partition's leader gave no status. */
  readonly isComplete: boolean;
  /**
   * How many of the queue's dead letters have been neither requeued nor discarded. Undefined if their
   * topic is missing, hidden from the caller or slow to respond.
   */
  readonly deadLetters: number | undefined;
  /** False if `deadLetters` is an upper bound: the topic is large and partly unread, or the caller may not read it. */
  readonly isDeadLettersExact: boolean;
}

export interface QueueOverview {
  readonly counts: QueueCounts;
  readonly isPaused: boolean;
  readonly rateLimit: { readonly jobs: number; readonly intervalMs: number } | undefined;
}

/**
 * The time limit for counting one queue's dead letters, so that an unavailable dead-letter topic does
 * not hold up its other counts.
 */
const countMsMax = 1_500;
/**
 * The time limit for counting each queue's dead letters in `admin.queues.list`. After it, that count is
 * left undefined.
 */
const listedCountMsMax = 5_000;
/** The total time that a list of queues may spend on job counts, however many queues it has. */
const listMsMax = 10_000;
/**
 * The total bytes that a list of queues may read to count dead letters. Queues that share a dead-letter
 * topic each read it.
 */
const listBytesMax = 33_554_432;

export class Overviews {
  readonly letters: DeadLetterCounts;
  readonly #context: ClientContext;

  constructor(context: ClientContext) {
    this.#context = context;
    this.letters = new DeadLetterCounts(context);
  }

  /**
   * Adds job counts, pause state and rate limit to each row of a list of queues. A row stays unchanged
   * if the caller may not describe its queue, or the lookup fails or times out.
   */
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
      (within) => untilAborted(this.letters.count(queueOwner(queue), within, budget), within),
    ).catch((error: unknown) => asUnknown(error, signal));
  }
}

function asUnknown(error: unknown, signal: AbortSignal | undefined): undefined {
  if (signal?.aborted || !(error instanceof ClusterError)) throw error;
}
