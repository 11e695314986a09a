// Load generators and measurement of throughput, latency, CPU and memory. The caller supplies the
// stream or client.

export { batchOfRecords, batchOfSize } from "./batches.ts";
export { Benchmark } from "./benchmark/benchmark.ts";
export { withTemporaryTopic } from "./benchmark/temporary-topic.ts";
export { type BenchmarkProgress, type BenchmarkResult, diskBytesMin, type Workload } from "./benchmark/workload.ts";
export { FetchLoad, type FetchLoadOptions, type FetchStream } from "./fetch-load.ts";
export { LatencyHistogram, type LatencySummary } from "./latency-histogram.ts";
export { LoadCounts, type LoadFigures, type MeasureOptions, measureLoad } from "./measure-load.ts";
export { OpenLoop } from "./open-loop.ts";
export {
  ageSeconds,
  cpuSeconds,
  kernelCpuSeconds,
  type MachineTicks,
  machineTicks,
  ownCpuSeconds,
  residentBytes,
  threadCpuSeconds,
  ticksPerSecond,
} from "./proc.ts";
export { ProduceLoad, type ProduceLoadOptions, type ProduceStream } from "./produce-load.ts";
export { SendLoad, type SendLoadOptions } from "./send-load.ts";
