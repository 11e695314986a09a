// `varve bench e2e`: measures latency from producer to consumer.

import type { Invocation } from "../../definition/command.ts";
import type { WriteFlags } from "./flags.ts";
import { runBench } from "./run-bench.ts";

export function run(invocation: Invocation<WriteFlags>): Promise<number> {
  return runBench("e2e", invocation);
}
