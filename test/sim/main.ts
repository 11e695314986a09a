// `npm run sim`: runs seeds, prints a report and exits with 1 on any violation. `--trace` prints
// one seed's last events and server logs and saves its history. `--reduce` finds the fewest features
// with which a product seed fails. `--bugs` runs the planted bugs.

import { mkdirSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { countOf, parseFlags } from "../support/flags.ts";
import { toNdjson } from "../support/workload/history.ts";
import { runBatches } from "./batches.ts";
import { runBugs } from "./bugs/run.ts";
import { isMixed, type Preset, planSeed, presets } from "./presets.ts";
import { featureNames } from "./product/plan.ts";
import { reduceFeatures } from "./product/reduce.ts";
import { runSeed } from "./run-seed.ts";

const usage = `npm run sim -- [--${presets.join(" | --")}] [--with FEATURE,…] [--seeds N] [--first-seed N] [--jobs N] [--trace | --reduce], or --bugs [part of a name …]`;
const presetFlags = Object.fromEntries(presets.map((name) => [name, { type: "boolean" }])) as Record<
  Preset,
  { type: "boolean" }
>;
const traceDirectory = "node_modules/.cache/varve-sim";

async function main(): Promise<number> {
  const { values, positionals } = parseFlags(usage, {
    allowPositionals: true,
    options: {
      seeds: { type: "string", default: "1" },
      "first-seed": { type: "string", default: "1" },
      jobs: { type: "string", default: String(availableParallelism()) },
      ...presetFlags,
      with: { type: "string" },
      reduce: { type: "boolean", default: false },
      trace: { type: "boolean", default: false },
      bugs: { type: "boolean", default: false },
    },
  });
  if (values.bugs) return runBugs(positionals);
  const count = countOf("seeds", values.seeds);
  const first = countOf("first-seed", values["first-seed"]);
  const seeds = Array.from({ length: count }, (_, at) => first + at);
  const named = presets.filter((name) => values[name] && name !== "cluster");
  if (named.length > 1) return misuse(`--${named.join(" and --")} cannot be combined`);
  const preset = named[0] ?? (values.cluster ? "cluster" : "broker");
  // `--cluster` may accompany a preset that always runs a cluster.
  if (values.cluster && (preset === "broker" || isMixed(preset)))
    return misuse(`--${preset} and --cluster cannot be combined`);
  if (!isMixed(preset) && (values.with !== undefined || values.reduce))
    return misuse(`--with and --reduce need one of --${presets.filter(isMixed).join(", --")}`);
  const features = values.with?.split(",");
  const unknown = features?.find((name) => !featureNames.includes(name));
  if (unknown !== undefined) return misuse(`there is no feature ${unknown}; choose from ${featureNames.join(", ")}`);
  if (values.reduce) return reduce(first, preset, planSeed(first, preset, features).features!);
  if (values.trace) return trace(first, preset, features);
  const jobs = Math.max(1, countOf("jobs", values.jobs));
  const [result] = await runBatches([{ preset, seeds, features }], jobs);
  return result!.isGood ? 0 : 1;
}

function misuse(problem: string): number {
  process.stderr.write(`${problem}\nusage: ${usage}\n`);
  return 2;
}

async function trace(seed: number, preset: Preset, features: readonly string[] | undefined): Promise<number> {
  const { outcome, configuration, history, log } = await runSeed(seed, preset, features);
  const lines = [...outcome.tail, log()];
  if (history !== undefined) {
    mkdirSync(traceDirectory, { recursive: true });
    const historyFile = `${traceDirectory}/${preset}-${seed}.history.ndjson`;
    writeFileSync(historyFile, toNdjson(history));
    lines.push(
      JSON.stringify(configuration, (_, value) => (value instanceof Map ? Object.fromEntries(value) : value)),
      `history: ${historyFile}`,
    );
  }
  lines.push(
    ...outcome.violations,
    `seed ${seed}: hash ${outcome.hash}, ${outcome.violations.length} violations, ${outcome.operations} operations, ${outcome.events} events`,
  );
  process.stdout.write(`${lines.join("\n")}\n`);
  return outcome.violations.length === 0 ? 0 : 1;
}

async function reduce(seed: number, preset: Preset, features: readonly string[]): Promise<number> {
  const fails = async (some: readonly string[]) => {
    const [violation] = (await runSeed(seed, preset, some)).outcome.violations;
    process.stdout.write(`${some.join() || "nothing"}: ${violation?.split("\n")[0] ?? "clean"}\n`);
    return violation !== undefined;
  };
  if (!(await fails(features))) return 0;
  const fewest = await reduceFeatures(features, fails);
  process.stdout.write(`again: npm run sim -- --${preset} --with ${fewest.join()} --first-seed ${seed} --trace\n`);
  return 1;
}

process.exitCode = await main();
