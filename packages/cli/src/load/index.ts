// The load generator of `varve bench`, and the pacing and latency histogram that the repository's benchmarks share.

export { Benchmark } from "./benchmark/benchmark.ts";
export type { BrokerLoad, Load } from "./benchmark/load-meter.ts";
export { highestRate } from "./benchmark/rate-search.ts";
export { withTemporaryTopic } from "./benchmark/temporary-topic.ts";
export * from "./benchmark/workload.ts";
export { LatencyHistogram, type LatencySummary } from "./latency-histogram.ts";
export { OpenLoop } from "./open-loop.ts";
