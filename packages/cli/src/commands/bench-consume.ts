// `varve bench consume`: measures how fast a backlog is read.

import type { ReadFlags } from "../bench/flags.ts";
import { runBench } from "../bench/run-bench.ts";
import type { Invocation } from "../definition/command.ts";

export function run(invocation: Invocation<ReadFlags>): Promise<number> {
  return runBench("consume", {
    ...invocation,
    flags: { ...invocation.flags, rate: undefined, acks: "all", linger: 5 },
  });
}
