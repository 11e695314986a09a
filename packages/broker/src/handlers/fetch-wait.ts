// Holds a fetch between its read attempts, until one of its partitions may have enough new data.

import type { FetchRequest, FetchResult, Isolation } from "@varve/api";
import type { Failure } from "@varve/model";
import type { Partition } from "@varve/partition";
import type { Clock, Timer } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { readableEnd } from "./readable-end.ts";

/** One fetch's subscription to its partitions. It lasts over all waits of the fetch, until `close`. */
export class FetchWait {
  /**
   * Whether a partition has changed while the fetch was not waiting. The fetch clears it before each attempt. A new
   * subscription cannot know.
   */
  hasMissedChange = true;
  /** The empty results of a standing fetch's last push, by entry, that no change has outdated. They need no read. */
  idleResults: (FetchResult | undefined)[] = [];
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  readonly #isolation: Isolation | undefined;
  readonly #partitions: readonly Partition[];
  readonly #stops: readonly (() => void)[];
  #resolve: (() => void) | undefined;
  /** Tells whether a change is worth a read. Undefined if every change is. */
  #mayHaveEnough: (() => boolean) | undefined;
  #timer: Timer | undefined;
  #timerMs = Number.POSITIVE_INFINITY;

  constructor({ clock, partitions }: BrokerContext, { entries, isolation }: FetchRequest, signal: AbortSignal) {
    this.#clock = clock;
    this.#signal = signal;
    this.#isolation = isolation;
    this.#partitions = entries.flatMap(({ id }) => partitions.get(id) ?? []);
    this.#stops = this.#partitions.map((partition, at) => partition.onChange(() => this.#onChange(at)));
    signal.addEventListener("abort", this.wake, { once: true });
  }

  /**
   * Resolves when `missingBytes` more may be readable, at the monotonic time `untilMs`, or on an abort. It may
   * resolve sooner, since the timer of an earlier wait is kept.
   */
  until(untilMs: number, missingBytes: number): Promise<void> {
    this.#mayHaveEnough = missingBytes > 1 ? watchGrowth(this.#partitions, this.#isolation, missingBytes) : undefined;
    if (untilMs < this.#timerMs) {
      this.#timer?.cancel();
      this.#timerMs = untilMs;
      this.#timer = this.#clock.setTimer(Math.max(0, untilMs - this.#clock.monotonicMs()), this.#onTimer);
    }
    return new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }

  /** Remembers which partitions had nothing new in a push, until they change or the timer of a wait fires. */
  notePush(results: readonly FetchResult[]): void {
    const isCurrent = !this.hasMissedChange && results.length === this.#partitions.length;
    this.idleResults = isCurrent ? results.map(ifEmpty) : [];
  }

  /** Ends the current wait, if there is one. */
  readonly wake = (): void => {
    this.#resolve?.();
    this.#resolve = undefined;
  };

  close(): void {
    for (const stop of this.#stops) stop();
    this.#timer?.cancel();
    this.#signal.removeEventListener("abort", this.wake);
  }

  #onChange(at: number): void {
    if (at < this.idleResults.length) this.idleResults[at] = undefined;
    if (this.#resolve === undefined) this.hasMissedChange = true;
    else if (this.#mayHaveEnough?.() ?? true) this.wake();
  }

  readonly #onTimer = (): void => {
    this.idleResults = [];
    this.#timerMs = Number.POSITIVE_INFINITY;
    this.wake();
  };
}

function ifEmpty(result: FetchResult): FetchResult | undefined {
  return result.kind === "batches" && result.byteLength === 0 ? result : undefined;
}

/**
 * Returns a function that tells whether `bytesMin` more may have become readable. Appended bytes are an upper bound
 * on committed bytes, so no read is needed while they are too few.
 */
function watchGrowth(
  partitions: readonly Partition[],
  isolation: Isolation | undefined,
  bytesMin: number,
): (() => boolean) | undefined {
  // Earlier appends may commit during the wait. Their size is unknown, so any change triggers a read.
  if (partitions.some((partition) => isAheadOfReaders(partition, isolation))) return undefined;
  const before = partitions.map(({ log: { byteLength, logStart, logEnd } }) => ({ byteLength, logStart, logEnd }));
  const rolesBefore = partitions.map(roleOf);
  return () =>
    partitions.some((partition, at) => roleOf(partition) !== rolesBefore[at]) ||
    partitions.reduce((bytes, { log }, at) => bytes + growthOf(log, before[at]!), 0) >= bytesMin;
}

type LogExtent = Pick<Partition["log"], "byteLength" | "logStart" | "logEnd">;

/** The bytes appended since `before`. If retention or compaction has removed others meanwhile, only a read can tell. */
function growthOf(log: LogExtent, before: LogExtent): number {
  if (log.logEnd === before.logEnd) return 0;
  const bytes = log.byteLength - before.byteLength;
  return bytes > 0 && log.logStart === before.logStart ? bytes : Number.POSITIVE_INFINITY;
}

function isAheadOfReaders(partition: Partition, isolation: Isolation | undefined): boolean {
  // A follower wakes its readers only when they have something new to see.
  if (partition.role === "follower") return true;
  const led = partition.led(undefined);
  return led.kind === "leader" && partition.log.logEnd > readableEnd(led.leadership, isolation);
}

/** Returns a value that changes whenever this broker gains or loses the partition's leadership. */
function roleOf(partition: Partition): number | Failure["code"] {
  if (partition.role === "follower") return "NOT_LEADER_OR_FOLLOWER";
  const led = partition.led(undefined);
  return led.kind === "leader" ? led.leadership.leaderEpoch : led.failure.code;
}
