// `varve bench e2e`: measures latency from producer to consumer.

import type { WriteFlags } from "../bench/flags.ts";
import { runBench } from "../bench/run-bench.ts";
import type { Invocation } from "../definition/command.ts";

export function run(invocation: Invocation<WriteFlags>): Promise<number> {
  return runBench("e2e", invocation);
}
