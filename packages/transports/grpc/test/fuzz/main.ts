// Fuzzes Varve's HTTP/2 and HPACK parsers for a given time. A worker runs the seeds, and this thread
// fails the run if the process exceeds its memory cap or a seed hangs. A seed repeats exactly.

import { parseArgs } from "node:util";
import { isMainThread, Worker, workerData } from "node:worker_threads";

interface Run {
  readonly seconds: number;
  /** Holds the current seed, in memory that both threads share. */
  readonly progress: Float64Array;
}

const program = "node packages/transports/grpc/test/fuzz/main.ts";
const checkIntervalMs = 50;
/** A seed takes milliseconds. CPU time is counted, so that a busy machine cannot fail one. */
const seedCpuMicrosMax = 20_000_000;

async function runSeeds({ seconds, progress }: Run): Promise<void> {
  const { runSeed } = await import("./targets.ts");
  const endMs = performance.now() + 1_000 * seconds;
  do {
    await runSeed(progress[0]!);
    progress[0]! += 1;
  } while (performance.now() < endMs);
}

function countOf(flag: string, text: string): number {
  if (!/^\d+$/.test(text)) throw new Error(`--${flag} must be a whole number`);
  return Number(text);
}

function supervise(): void {
  const { values } = parseArgs({
    options: {
      seconds: { type: "string", default: "120" },
      "first-seed": { type: "string", default: "1" },
      "memory-mb": { type: "string", default: "384" },
    },
  });
  const firstSeed = countOf("first-seed", values["first-seed"]);
  const megabytesMax = countOf("memory-mb", values["memory-mb"]);
  const progress = new Float64Array(new SharedArrayBuffer(8)).fill(firstSeed);
  const peakMegabytes = () => Math.ceil(process.resourceUsage().maxRSS / 1_024);
  const fail = (cause: unknown): never => {
    console.error(cause);
    console.error(`replay: ${program} --seconds 0 --first-seed ${progress[0]}`);
    console.log("0 passed, 1 failed, 0 skipped");
    process.exit(1);
  };
  let latest = { seed: firstSeed, usage: process.cpuUsage() };
  const check = (): void => {
    if (peakMegabytes() > megabytesMax) fail(`the process took ${peakMegabytes()} MiB, the cap is ${megabytesMax}`);
    if (progress[0] !== latest.seed) latest = { seed: progress[0]!, usage: process.cpuUsage() };
    else if (process.cpuUsage(latest.usage).user > seedCpuMicrosMax) fail("a seed hangs");
  };
  setInterval(check, checkIntervalMs).unref();
  const run: Run = { seconds: countOf("seconds", values.seconds), progress };
  const resourceLimits = { maxOldGenerationSizeMb: megabytesMax / 4, maxYoungGenerationSizeMb: 16 };
  new Worker(import.meta.filename, { workerData: run, resourceLimits }).on("error", fail).on("exit", (code) => {
    if (code !== 0) fail(`the worker exited with ${code}`);
    check();
    console.log(`seeds ${firstSeed} to ${progress[0]! - 1}, in at most ${peakMegabytes()} of ${megabytesMax} MiB`);
    console.log("1 passed, 0 failed, 0 skipped");
  });
}

if (isMainThread) supervise();
else await runSeeds(workerData);
