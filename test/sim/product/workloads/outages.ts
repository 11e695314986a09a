// A service that a workload's handlers depend on, and that is down now and then.

import { OutageError } from "@varve/client";
import type { Client } from "../workload.ts";

const outageMsMax = 3_000;

/** @returns a function for each handler call, which throws an `OutageError` while the service is down. */
export function flakyService({ random, ports: { clock } }: Client): () => void {
  let downUntilMs = Number.NEGATIVE_INFINITY;
  return () => {
    const nowMs = clock.monotonicMs();
    if (nowMs >= downUntilMs && random.chance(0.1)) downUntilMs = nowMs + 1 + random.below(outageMsMax);
    if (nowMs < downUntilMs) throw new OutageError("a planned outage");
  };
}
