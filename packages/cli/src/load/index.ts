// The load generator of `varve bench`, and the pacing and latency histogram that the repository's benchmarks share.

export { Benchmark } from "./benchmark/benchmark.ts";
export { withTemporaryTopic } from "./benchmark/temporary-topic.ts";
export { type BenchmarkProgress, type BenchmarkResult, diskBytesMin, type Workload } from "./benchmark/workload.ts";
export { LatencyHistogram, type LatencySummary } from "./latency-histogram.ts";
export { OpenLoop } from "./open-loop.ts";
