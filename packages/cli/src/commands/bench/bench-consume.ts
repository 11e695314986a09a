// `varve bench consume`: measures how fast a backlog is read.

import type { Invocation } from "../../definition/command.ts";
import type { ReadFlags } from "./flags.ts";
import { runBench } from "./run-bench.ts";

export function run(invocation: Invocation<ReadFlags>): Promise<number> {
  return runBench("consume", {
    ...invocation,
    flags: { ...invocation.flags, rate: undefined, p99: undefined, group: false, acks: "all", linger: 5 },
  });
}
