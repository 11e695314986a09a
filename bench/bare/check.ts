// Checks that the baselines are not accidentally slow: each must reach half its expected ratio to
// the raw TCP loop.
// Usage: node bench/bare/check.ts [REPETITIONS] [DIRECTORY] [IDLE_WAIT_MS]

import { type BareCell, runCell } from "./protocol.ts";
import { waitForQuiet } from "./quiet.ts";

interface Expectation {
  readonly cell: BareCell;
  readonly against: BareCell;
  /** Expected throughput of `cell` divided by that of `against`. */
  readonly ratio: number;
  /** The reference workload for which the ratio was measured. */
  readonly source: string;
}

const expectations: readonly Expectation[] = [
  { cell: "produce-16k", against: "tcp-16k", ratio: 327 / 1_928, source: "bidi 16 KiB, depth 8" },
  { cell: "produce-128k", against: "tcp-128k", ratio: 0.3, source: "upload with wide windows" },
  { cell: "fetch-1m-unread", against: "tcp-128k", ratio: 1_590 / 2_986, source: "server stream 1 MiB" },
  { cell: "tcp-16k-durable", against: "tcp-16k", ratio: 1_125 / 1_928, source: "fsync, 64 x 16 KiB" },
];

/** Cells that are reported but have no expected ratio. */
const alsoShown: readonly BareCell[] = ["produce-16k-durable", "fetch-1m", "round-trip-durable", "node-start"];

const tolerance = 2;

const repetitions = Number(process.argv[2] ?? 7);
const directory = process.argv[3] ?? "";
/** How long each cell waits for an idle machine before running anyway. */
const quietWaitMsMax = Number(process.argv[4] ?? 20_000);
const cells = [...new Set([...expectations.flatMap(({ cell, against }) => [against, cell]), ...alsoShown])];
const seen = new Map<
  BareCell,
  { readonly throughput: number[]; readonly cpu: number[]; readonly micros: number[]; readonly ops: number[] }
>();
for (const cell of cells) seen.set(cell, { throughput: [], cpu: [], micros: [], ops: [] });

let noisyCells = 0;
for (let repetition = 0; repetition < repetitions; repetition++) {
  for (const cell of cells) {
    if (!(await waitForQuiet(quietWaitMsMax))) noisyCells += 1;
    const result = await runCell(cell, directory === "" ? {} : { directory });
    const figures = figuresOf(cell);
    figures.throughput.push(result.bytesPerSecond / 1e6);
    figures.cpu.push(result.serverCpuSecondsPerGb);
    figures.ops.push(result.opsPerSecond);
    if (result.latencyMicros !== undefined) figures.micros.push(result.latencyMicros.p50);
  }
}

const print = (line: string) => process.stdout.write(`${line}\n`);
print(`${repetitions} repetitions, ${noisyCells} of ${repetitions * cells.length} cells started on a busy machine\n`);
print("| cell | ops/s | MB/s (min–max) | server s/GB | p50 µs |\n|---|---|---|---|---|");
for (const cell of cells) {
  const { throughput, cpu, micros, ops } = figuresOf(cell);
  const range = `${median(throughput).toFixed(0)} (${Math.min(...throughput).toFixed(0)}–${Math.max(...throughput).toFixed(0)})`;
  print(
    `| ${cell} | ${median(ops).toFixed(0)} | ${range} | ${median(cpu).toFixed(2)} | ${micros.length > 0 ? median(micros).toFixed(0) : ""} |`,
  );
}
print("\n| cell | against | ratio | expected | holds | source |\n|---|---|---|---|---|---|");
for (const { cell, against, ratio, source } of expectations) {
  // Use the median of ratios: cells of one repetition ran under similar conditions.
  const others = figuresOf(against).throughput;
  const found = median(figuresOf(cell).throughput.map((value, at) => value / (others[at] ?? Number.NaN)));
  const holds = found * tolerance >= ratio;
  if (!holds) process.exitCode = 1;
  print(`| ${cell} | ${against} | ${found.toFixed(2)} | ${ratio.toFixed(2)} | ${holds ? "yes" : "NO"} | ${source} |`);
}

function figuresOf(cell: BareCell): { throughput: number[]; cpu: number[]; micros: number[]; ops: number[] } {
  const figures = seen.get(cell);
  if (figures === undefined) throw new Error(`${cell} was not run`);
  return figures;
}

function median(values: readonly number[]): number {
  return values.toSorted((one, other) => one - other)[values.length >> 1] ?? Number.NaN;
}
