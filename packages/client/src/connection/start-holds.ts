// Delays a client's sends to the partitions in which one of its new readers is still resolving "latest". Otherwise
// the reader could start behind a record that was sent after it.

import type { Clock } from "@varve/runtime";

/** How long sends wait for a reader's start, once their partition has a leader. Each new leader restarts this time. */
const holdMsMax = 5_000;
/** How soon a producer checks whether a hold has ended. The interval grows with the wait. */
const pollMs = 2;

interface Hold {
  readonly covers: (topic: string, partition: number) => boolean;
  /** The monotonic time at which the hold ends at the latest, by partition and leader epoch. */
  readonly endsMs: Map<string, number>;
}

export class StartHolds {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #holds = new Set<Hold>();

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** Holds the sends to each partition for as long as `covers` says so, until `started` settles. */
  add(covers: Hold["covers"], started: Promise<unknown>): void {
    const hold: Hold = { covers, endsMs: new Map() };
    const end = () => this.#holds.delete(hold);
    this.#holds.add(hold);
    started.then(end, end);
  }

  /** Returns the monotonic time at which to ask again, or undefined if the partition may be written now. */
  retryAtMs(topic: string, partition: number, leaderEpoch: number): number | undefined {
    if (this.#holds.size === 0) return undefined;
    const nowMs = this.#clock.monotonicMs();
    const key = `${topic} ${partition} ${leaderEpoch}`;
    const leftMs = [...this.#holds].map(({ covers, endsMs }) => {
      if (!covers(topic, partition)) return 0;
      if (!endsMs.has(key)) endsMs.set(key, nowMs + holdMsMax);
      return endsMs.get(key)! - nowMs;
    });
    const longestMs = Math.max(...leftMs);
    return longestMs > 0 ? nowMs + pollMs + (holdMsMax - longestMs) / 20 : undefined;
  }
}
