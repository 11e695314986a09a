// Waits until queues and consumer groups have nothing left to do.

import { ClusterError, type Varve } from "@varve/client";
import { realTimers } from "./real-timers.ts";
import { type RemainingWork, remainingWorkOf } from "./remaining-work.ts";

export interface DrainOptions {
  /** How long to wait for the groups to drain, in the cluster's time. Default 30,000. */
  readonly timeoutMs?: number | undefined;
  /**
   * Whether jobs that are not due yet may remain. They include retries in their backoff, and jobs that sleep or wait
   * for an event. Default false.
   */
  readonly ignoreDelayed?: boolean | undefined;
}

export interface DrainTime {
  /** Returns the cluster's time, in milliseconds since the Unix epoch. */
  now(): number;
  pass(durationMs: number): Promise<void>;
  setTimer(delayMs: number, callback: () => void): { cancel(): void };
  /** Whether the clock is virtual, so that a long wait is cheaper than several short ones. */
  readonly isVirtual: boolean;
}

const defaultTimeoutMs = 30_000;
const pollMsMin = 10;
const realPollMsMax = 100;
/** The least time allowed for reading the backlogs, even at the deadline, so that the error can say what is left. */
const lookMsMin = 2_000;
/** The longest delay that `setTimeout` accepts. */
const timerMsMax = 2_147_483_647;
const shownLinesMax = 20;

const realTime: DrainTime = {
  now: () => performance.timeOrigin + realTimers.now(),
  pass: (durationMs) => new Promise((resolve) => realTimers.setTimeout(resolve, durationMs)),
  setTimer(delayMs, callback) {
    const timer = realTimers.setTimeout(callback, delayMs);
    return { cancel: () => realTimers.clearTimeout(timer) };
  },
  isVirtual: false,
};

/**
 * Resolves when these queues have no unfinished job and these consumer groups have committed every
 * record, all at the same time. It first waits for each to start. For a cluster of `startCluster`,
 * use `cluster.drained`, which also follows a virtual clock.
 * @throws an error that says what is left after `timeoutMs`.
 */
export function drained(varve: Varve, groups: string | readonly string[], options: DrainOptions = {}): Promise<void> {
  return waitUntilDrained(varve, groups, options, realTime);
}

/**
 * Waits until the queues and consumer groups have nothing left to do.
 * @param clients the clients whose group members need not wait for their commit interval.
 */
export async function waitUntilDrained(
  varve: Varve,
  groups: string | readonly string[],
  { timeoutMs = defaultTimeoutMs, ignoreDelayed = false }: DrainOptions,
  time: DrainTime,
  clients: Iterable<Varve> = [varve],
): Promise<void> {
  const names = [groups].flat();
  if (names.length === 0 || names.some((name) => typeof name !== "string"))
    throw new TypeError("drained takes the group name of a queue or consumer group, or a list of them");
  if (!(typeof timeoutMs === "number" && timeoutMs >= 0))
    throw new RangeError(`timeoutMs is a number of milliseconds, not ${timeoutMs}`);
  const deadlineMs = time.now() + timeoutMs;
  let busySinceMs = time.now();
  let emptyAt: string | undefined;
  for (;;) {
    // Virtual time skips the interval at no cost.
    if (!time.isVirtual) for (const { raw } of clients) for (const name of names) raw.hurryCommits(name);
    const backlogs = await look(varve, names, ignoreDelayed, time, deadlineMs);
    const busy = backlogs.filter(({ left }) => left.length > 0);
    // One group may have passed work to another between their two readings, so an empty state must repeat.
    const progress = busy.length === 0 ? backlogs.map((backlog) => backlog.progress).join(" ") : undefined;
    if (progress !== undefined && progress === emptyAt) return;
    const isFirstEmpty = progress !== undefined && emptyAt === undefined;
    emptyAt = progress;
    if (isFirstEmpty) continue;
    const nowMs = time.now();
    if (nowMs >= deadlineMs) throw timeoutError(names, timeoutMs, busy);
    const pollMs = Math.max(pollMsMin, (nowMs - busySinceMs) / 10);
    const idleMs = busy.length === 0 ? 0 : Math.min(...busy.map(({ idleUntilMs = nowMs }) => idleUntilMs - nowMs));
    if (idleMs > 0) busySinceMs = nowMs + idleMs;
    const waitMs = time.isVirtual ? Math.max(pollMs, idleMs) : Math.min(pollMs, realPollMsMax);
    await time.pass(Math.min(waitMs, deadlineMs - nowMs));
  }
}

/** Reads what each queue or group has left to do. An outage counts as work that is left. */
async function look(
  varve: Varve,
  names: readonly string[],
  ignoreDelayed: boolean,
  time: DrainTime,
  deadlineMs: number,
): Promise<RemainingWork[]> {
  const controller = new AbortController();
  const timer = time.setTimer(Math.min(timerMsMax, Math.max(lookMsMin, deadlineMs - time.now())), () =>
    controller.abort(),
  );
  const read = (name: string) =>
    remainingWorkOf(varve, name, ignoreDelayed, controller.signal).catch((error: unknown): RemainingWork => {
      if (controller.signal.aborted) return { left: [`${name}: the cluster does not respond`], progress: "" };
      if (!(error instanceof ClusterError && error.retriable)) throw error;
      return { left: [`${name}: ${error.message}`], progress: "" };
    });
  try {
    return await Promise.all(names.map(read));
  } finally {
    timer.cancel();
  }
}

function timeoutError(names: readonly string[], timeoutMs: number, busy: readonly RemainingWork[]): Error {
  const lines = busy.length === 0 ? ["new records keep arriving"] : busy.flatMap(({ left }) => left);
  const more = lines.length > shownLinesMax ? [`and ${lines.length - shownLinesMax} more`] : [];
  const left = [...lines.slice(0, shownLinesMax), ...more].map((line) => `\n  ${line}`).join("");
  return new Error(`${names.join(", ")} did not drain within ${timeoutMs} ms:${left}`);
}
