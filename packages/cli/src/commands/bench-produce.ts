// `varve bench produce`: measures write throughput and ack latency.

import type { WriteFlags } from "../bench/flags.ts";
import { runBench } from "../bench/run-bench.ts";
import type { Invocation } from "../definition/command.ts";

export function run(invocation: Invocation<WriteFlags>): Promise<number> {
  return runBench("produce", invocation);
}
