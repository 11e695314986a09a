// `varve bench produce`: measures write throughput and ack latency.

import type { Invocation } from "../../definition/command.ts";
import type { WriteFlags } from "./flags.ts";
import { runBench } from "./run-bench.ts";

export function run(invocation: Invocation<WriteFlags>): Promise<number> {
  return runBench("produce", { ...invocation, flags: { ...invocation.flags, group: false } });
}
