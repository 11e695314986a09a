// `varve bench e2e`: measures latency from producer to consumer.

import type { Invocation } from "../../definition/command.ts";
import type { EndToEndFlags } from "./flags.ts";
import { runBench } from "./run-bench.ts";

const defaultRate = 1_000;

export function run(invocation: Invocation<EndToEndFlags>): Promise<number> {
  const { flags } = invocation;
  const rate = flags.rate ?? (flags.p99 === undefined ? defaultRate : undefined);
  return runBench("e2e", { ...invocation, flags: { ...flags, rate } });
}
