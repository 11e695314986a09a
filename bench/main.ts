// Runs the benchmark rows and writes tables and JSON. Exits with 1 if a row fails to run, but not
// for a missed goal. See docs/reference/bench-features.md.

import { join } from "node:path";
import { waitForQuiet } from "./bare/quiet.ts";
import { type Figure, figureOf, type Sample } from "./figures.ts";
import { readFlags, selectRows } from "./flags.ts";
import { machine, noiseShareMax, watchNoise } from "./machine.ts";
import { saveResult, tableOf } from "./report.ts";
import type { Row, RunContext, Samples } from "./row.ts";
import { rows } from "./rows/index.ts";

const flags = readFlags();
const { isQuick, directory } = flags;
const pairsPreset = 7;
const pairsOf = ({ pairs = pairsPreset }: Row) => (isQuick ? 1 : (flags.pairs ?? pairs));
/** Extra pairs allowed to replace those disturbed by other work. */
const noisyPairsMax = ({ longSeconds }: Row) => (isQuick || longSeconds !== undefined ? 0 : 2);
const quietWaitMsMax = isQuick ? 0 : 1_000;
/** No further pair starts after this. The time that rows take to start and warm their systems does not count. */
let endMs = performance.now() + (flags.minutes ?? 15) * 60_000;
const contextOf = ({ longSeconds }: Row): RunContext => ({
  directory,
  warmupSeconds: isQuick ? 0.3 : 3,
  seconds: isQuick ? 0.4 : (flags.seconds ?? longSeconds ?? 3),
  partitions: flags.partitions,
  megabytes: flags.megabytes,
  isQuick,
});
const resultsDirectory = join(import.meta.dirname, "results", isQuick ? "local" : "");
const facts = machine(directory);

interface Pair {
  readonly samples: Samples;
  readonly isNoisy: boolean;
}

/** Runs pairs until enough are undisturbed, or retries or time run out. Always runs one. */
async function runPairs(row: Row): Promise<readonly Pair[]> {
  const pairsWanted = pairsOf(row);
  const pairsMax = pairsWanted + noisyPairsMax(row);
  const openingMs = performance.now();
  const opened = await row.open(contextOf(row));
  endMs += performance.now() - openingMs;
  const pairs: Pair[] = [];
  const quiet = () => pairs.filter((pair) => !pair.isNoisy).length;
  try {
    while (quiet() < pairsWanted && pairs.length < pairsMax && (pairs.length === 0 || performance.now() < endMs)) {
      await waitForQuiet(quietWaitMsMax);
      const noiseOf = watchNoise();
      const samples = await opened.pair(pairs.length);
      const { foreign, steal } = noiseOf();
      pairs.push({ samples, isNoisy: foreign > noiseShareMax || steal > noiseShareMax });
    }
  } finally {
    await opened.close();
  }
  return quiet() >= pairsWanted ? pairs.filter((pair) => !pair.isNoisy) : pairs;
}

async function runRow(row: Row): Promise<readonly Figure[]> {
  const pairs = await runPairs(row);
  const figures = Object.entries(row.measures).flatMap(([name, measure]) => {
    const samples = pairs.flatMap(({ samples }): Sample[] => (samples[name] === undefined ? [] : [samples[name]]));
    return samples.length === 0 ? [] : [figureOf(name, measure, samples)];
  });
  const { warmupSeconds, seconds } = contextOf(row);
  const noisyReps = pairs.filter((pair) => pair.isNoisy).length;
  const at = new Date().toISOString();
  const result = { row: row.name, about: row.about, at, machine: facts, warmupSeconds, seconds, noisyReps, figures };
  saveResult(resultsDirectory, result);
  process.stdout.write(`${tableOf(result)}\n`);
  return figures;
}

async function runRows(): Promise<void> {
  let [goals, held, undecided] = [0, 0, 0];
  const selected =
    flags.rows === undefined
      ? rows.filter(({ longSeconds }) => longSeconds === undefined)
      : selectRows(rows, flags.rows);
  for (const row of selected) {
    try {
      for (const { holds, goal } of await runRow(row)) {
        if (goal === "shown") continue;
        goals += 1;
        if (holds === true) held += 1;
        if (holds === null) undecided += 1;
      }
    } catch (error) {
      process.exitCode = 1;
      process.stdout.write(`${row.name}: could not be run\n`);
      process.stderr.write(`${row.name}: ${error instanceof Error ? error.message : String(error)}\n\n`);
    }
  }
  process.stdout.write(`bench: ${held} of ${goals} goals hold, ${undecided} undecided\n`);
}

// kafkajs sets a negative timeout when its request queue is empty.
process.removeAllListeners("warning").on("warning", ({ name, message }) => {
  if (name !== "TimeoutNegativeWarning") process.stderr.write(`${name}: ${message}\n`);
});
// Exit handlers stop the brokers and remove their data.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(130));
process.stdout.write(
  `${facts.processors} × ${facts.processor}, ${facts.memoryGib} GiB, ${facts.fileSystem}, Linux ${facts.kernel}, Node ${facts.node}\n\n`,
);
if (flags.isVersus) await (await import("./versus/compare.ts")).compare(flags);
else if (flags.isWalk) await (await import("./walk/walk.ts")).walk(flags);
else await runRows();
process.exit();
