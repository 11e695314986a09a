// Sums up how long this leader's followers take to confirm its records.

import type { FollowerLatency } from "@varve/api";
import type { NodeId } from "@varve/model";
import { LatencyWindow } from "./latency-window.ts";

/** Heartbeats report the followers' latencies only if some follower takes at least this long to confirm records. */
const notableMs = 200;

export class ConfirmTimes {
  readonly #followers = new Map<NodeId, { readonly window: LatencyWindow; longestMs: number | undefined }>();
  #secondMs = 0;

  get observations(): readonly FollowerLatency[] {
    const all = [...this.#followers].flatMap(([brokerId, { window }]) => {
      const { latency } = window;
      return latency === undefined ? [] : [{ brokerId, ...latency }];
    });
    return all.some(({ sustainedMs }) => sustainedMs >= notableMs) ? all : [];
  }

  forget(follower: NodeId): void {
    this.#followers.delete(follower);
  }

  /**
   * Samples how long each follower takes to confirm records.
   * @param waits how long a commit has been waiting for each follower, from `AwaitedFollowers.collect`.
   */
  tick(elapsedMs: number, waits: ReadonlyMap<NodeId, number | undefined>): void {
    for (const [id, waitMs = 0] of waits) {
      const follower = this.#followers.get(id) ?? { window: new LatencyWindow(), longestMs: 0 };
      follower.longestMs = Math.max(follower.longestMs ?? 0, waitMs);
      this.#followers.set(id, follower);
    }
    this.#secondMs += elapsedMs;
    if (this.#secondMs < 1_000) return;
    this.#secondMs = 0;
    for (const [id, follower] of this.#followers) {
      if (follower.longestMs !== undefined) follower.window.add(follower.longestMs);
      follower.longestMs = undefined;
      follower.window.endSecond();
      if (follower.window.isEmpty) this.#followers.delete(id);
    }
  }
}
