// Measures how long this leader's commits wait for each replica, beyond what they would wait without it.
// It times about eight appends per replica and second, so its cost does not grow with the write rate.

import type { ReplicaWait } from "@varve/api";
import { getOrInsert, type NodeId, type Offset } from "@varve/model";
import type { Leadership } from "@varve/partition";
import type { Clock } from "@varve/runtime";
import { LatencyWindow } from "./latency-window.ts";

/** How long one append is timed. A replica that takes longer has stalled, which its node or the probes report. */
const sampleMsMax = 3_000;

/** The leadership's part in the measurement. */
export type TimedLeadership = Pick<Leadership, "replicas" | "inSyncReplicas" | "hasSecured" | "onProgress" | "isOver">;

/** One timed append. */
interface Sample {
  readonly end: Offset;
  readonly startedMs: number;
  /** How long each replica took to store the append. Those that have yet to are absent. */
  readonly tookMs: Map<NodeId, number>;
}

interface ReplicaWindows {
  readonly wait: LatencyWindow;
  readonly base: LatencyWindow;
  /** When the base last came from several other replicas. */
  severalPeersAtMs: number;
}

export class CommitWaits {
  readonly #clock: Clock;
  readonly #isDemoted: (id: NodeId) => boolean;
  readonly #samples = new Map<TimedLeadership, Sample[]>();
  /** The replicas for which an append has been timed since the last tick. */
  readonly #sampled = new Set<NodeId>();
  readonly #windows = new Map<NodeId, ReplicaWindows>();

  /** @param isDemoted selects the replicas that are measured outside the ISR too. Any other is catching up. */
  constructor(clock: Clock, isDemoted: (id: NodeId) => boolean) {
    this.#clock = clock;
    this.#isDemoted = isDemoted;
  }

  /** The recent waits for each replica that has enough samples, this broker included. */
  get waits(): readonly ReplicaWait[] {
    const nowMs = this.#clock.monotonicMs();
    return [...this.#windows].flatMap(([brokerId, windows]) => {
      const [wait, base] = [windows.wait.summary(nowMs), windows.base.summary(nowMs)];
      if (wait === undefined || base === undefined) return [];
      return {
        brokerId,
        sustainedMs: wait.sustainedMs,
        peakMs: wait.peakMs,
        baseMs: base.meanMs,
        seconds: wait.seconds,
        // It holds once it is true of half of the window.
        hasOnePeer: nowMs - windows.severalPeersAtMs > (wait.seconds * 1_000) / 2,
      };
    });
  }

  /** Call after each append to a replicated partition that this broker leads. */
  appended(leadership: TimedLeadership, end: Offset): void {
    const before = this.#sampled.size;
    for (const id of leadership.replicas) this.#sampled.add(id);
    if (this.#sampled.size === before) return;
    const sample = { end, startedMs: this.#clock.monotonicMs(), tookMs: new Map() };
    getOrInsert(this.#samples, leadership, () => []).push(sample);
    leadership.onProgress ??= () => this.#noteProgress(leadership);
    this.#noteProgress(leadership);
  }

  /** Adds the timed appends to the windows, finished or not, and lets the next appends be timed. */
  tick(): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.#sampled.size > 0) this.#sampled.clear();
    for (const [leadership, samples] of this.#samples) {
      const pending = leadership.isOver ? [] : samples.filter((sample) => this.#record(leadership, sample, nowMs));
      this.#samples.set(leadership, pending);
      if (pending.length > 0) continue;
      this.#samples.delete(leadership);
      leadership.onProgress = undefined;
    }
  }

  /** Drops the waits for a replica, because an outage explains them. */
  forget(id: NodeId): void {
    this.#windows.delete(id);
  }

  #noteProgress(leadership: TimedLeadership): void {
    for (const { end, startedMs, tookMs } of this.#samples.get(leadership)!)
      for (const id of leadership.replicas)
        if (!tookMs.has(id) && leadership.hasSecured(id, end)) tookMs.set(id, this.#clock.monotonicMs() - startedMs);
  }

  /** @returns whether the sample is still to be timed. */
  #record({ replicas, inSyncReplicas }: TimedLeadership, { startedMs, tookMs }: Sample, nowMs: number): boolean {
    const timeOf = (id: NodeId) => Math.min(sampleMsMax, tookMs.get(id) ?? nowMs - startedMs);
    const measured = replicas.filter((id) => inSyncReplicas.includes(id) || this.#isDemoted(id));
    for (const id of measured) {
      const others = inSyncReplicas.filter((other) => other !== id);
      if (others.length === 0) continue;
      const baseMs = Math.max(...others.map(timeOf));
      const windows = getOrInsert(this.#windows, id, newWindows);
      if (others.length > 1) windows.severalPeersAtMs = nowMs;
      windows.wait.add(nowMs, Math.max(0, timeOf(id) - baseMs));
      windows.base.add(nowMs, baseMs);
    }
    return nowMs - startedMs < sampleMsMax && measured.some((id) => !tookMs.has(id));
  }
}

function newWindows(): ReplicaWindows {
  return { wait: new LatencyWindow(), base: new LatencyWindow(), severalPeersAtMs: Number.NEGATIVE_INFINITY };
}
