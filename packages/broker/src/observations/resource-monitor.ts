// Measures how fast this broker's disk and CPU respond, and how much work they do. Its timer also paces the
// measurement of commit waits.

import type { NodeObservations } from "@varve/api";
import type { CommitTotals } from "@varve/log";
import type { Clock, Timer } from "@varve/runtime";
import type { CommitWaits } from "./commit-waits.ts";
import { LatencyWindow } from "./latency-window.ts";

/**
 * The delays of the timer whose lateness shows how busy the event loop is; together they make a second. They vary,
 * since a regular timer would fall into step with the period of a CPU quota, and never be late.
 */
const sampleDelaysMs = [131, 94, 156, 119, 81, 144, 106, 169];
/**
 * The use of the CPU and the disk is the highest mean of `usageSeconds` among the last `keptSeconds`. A burst of work
 * must excuse its delays for as long as a {@link LatencyWindow} shows them.
 */
const usageSeconds = 10;
const keptSeconds = 30;

/** The CPU time and disk I/O that the process has used since it started. */
export interface ProcessUsage {
  readonly cpuMs: number;
  /** How long the main thread has not been idle. */
  readonly busyMs?: number;
  /** Bytes read from and written to the device. Reads from the page cache do not count. */
  readonly diskBytes: number;
  /** The CPU quota of the process's cgroups, in cores. Infinity or absent if it has none. */
  readonly coresMax?: number;
}

export interface ResourceMonitorOptions {
  readonly clock: Clock;
  readonly commits: () => CommitTotals;
  readonly commitWaits: Pick<CommitWaits, "tick" | "waits">;
  /** Returns the CPU and disk use of the process. Undefined if the broker shares its process, as in tests. */
  readonly usage: (() => ProcessUsage) | undefined;
}

interface Totals extends ProcessUsage {
  readonly atMs: number;
  readonly commits: CommitTotals;
}

type ResourceObservations = Pick<
  NodeObservations,
  "commitWaits" | "commit" | "loopDelay" | "cpuPercent" | "cpuLimitPercent" | "diskBytesPerSecond"
>;

export class ResourceMonitor {
  readonly #options: ResourceMonitorOptions;
  readonly #commit = new LatencyWindow();
  readonly #loopDelay = new LatencyWindow();
  /** The resource counters at the end of each recent second, oldest first. */
  readonly #totals: Totals[] = [];
  #samples = 0;
  #timer: Timer | undefined;

  constructor(options: ResourceMonitorOptions) {
    this.#options = options;
  }

  get observations(): ResourceObservations {
    const diskBytes = Math.max(
      this.#perSecond((totals) => totals.diskBytes),
      this.#perSecond(({ commits }) => commits.bytes),
    );
    const latencyOf = (window: LatencyWindow) => {
      const summary = window.summary(this.#options.clock.monotonicMs());
      return summary && { sustainedMs: summary.sustainedMs, peakMs: summary.peakMs };
    };
    const { coresMax = Number.POSITIVE_INFINITY } = this.#totals.at(-1) ?? {};
    return {
      commitWaits: this.#options.commitWaits.waits,
      commit: latencyOf(this.#commit),
      loopDelay: latencyOf(this.#loopDelay),
      cpuPercent: Math.round(this.#perSecond(({ cpuMs }) => cpuMs) / 10),
      cpuLimitPercent: Number.isFinite(coresMax) ? Math.round(100 * coresMax) : undefined,
      diskBytesPerSecond: Math.round(diskBytes),
    };
  }

  start(): void {
    this.#totals.push(this.#readTotals());
    this.#schedule();
  }

  close(): void {
    this.#timer?.cancel();
  }

  #schedule(): void {
    const { clock, commits, commitWaits } = this.#options;
    const delayMs = sampleDelaysMs[this.#samples++ % sampleDelaysMs.length]!;
    const dueMs = clock.monotonicMs() + delayMs;
    this.#timer = clock.setTimer(delayMs, () => {
      const nowMs = clock.monotonicMs();
      this.#loopDelay.add(nowMs, Math.max(0, nowMs - dueMs));
      // The mean of a second's group commits would hide one that hangs among many.
      const { pendingMs } = commits();
      if (pendingMs > 0) this.#commit.add(nowMs, pendingMs);
      commitWaits.tick();
      if (nowMs - this.#totals.at(-1)!.atMs >= 1_000) this.#endSecond();
      this.#schedule();
    });
  }

  #endSecond(): void {
    const before = this.#totals.at(-1)!.commits;
    const totals = this.#readTotals();
    const { durationMs, count } = totals.commits;
    if (count > before.count) this.#commit.add(totals.atMs, (durationMs - before.durationMs) / (count - before.count));
    if (this.#totals.push(totals) > keptSeconds + 1) this.#totals.shift();
  }

  #readTotals(): Totals {
    const { clock, commits, usage } = this.#options;
    return { atMs: clock.monotonicMs(), commits: commits(), cpuMs: 0, diskBytes: 0, ...usage?.() };
  }

  #perSecond(totalOf: (totals: Totals) => number): number {
    const all = this.#totals;
    const lasts = all.slice(Math.max(1, Math.min(usageSeconds, all.length - 1)));
    const rates = lasts.map((last, at) => (1_000 * (totalOf(last) - totalOf(all[at]!))) / (last.atMs - all[at]!.atMs));
    return Math.max(0, ...rates);
  }
}
