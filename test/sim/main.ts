// `npm run sim`: runs seeds, prints a report and exits with 1 on any violation. `--trace` prints
// one seed's last events and server logs and saves its history. `--bugs` runs the planted bugs.

import { mkdirSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { countOf, parseFlags } from "../support/flags.ts";
import { toNdjson } from "../support/workload/history.ts";
import { runBatches } from "./batches.ts";
import { runBugs } from "./bugs/run.ts";
import { runSeed, type SeedKind } from "./run-seed.ts";

const usage =
  "npm run sim -- [--seeds N] [--cluster [--kafka | --secure | --delivery | --mqtt | --amqp | --queues | --tiered]] [--first-seed N] [--jobs N] [--trace], or --bugs [part of a name …]";
const traceDirectory = "node_modules/.cache/varve-sim";

async function main(): Promise<number> {
  const { values, positionals } = parseFlags(usage, {
    allowPositionals: true,
    options: {
      seeds: { type: "string", default: "1" },
      "first-seed": { type: "string", default: "1" },
      jobs: { type: "string", default: String(availableParallelism()) },
      cluster: { type: "boolean", default: false },
      kafka: { type: "boolean", default: false },
      secure: { type: "boolean", default: false },
      delivery: { type: "boolean", default: false },
      mqtt: { type: "boolean", default: false },
      amqp: { type: "boolean", default: false },
      queues: { type: "boolean", default: false },
      tiered: { type: "boolean", default: false },
      trace: { type: "boolean", default: false },
      bugs: { type: "boolean", default: false },
    },
  });
  if (values.bugs) return runBugs(positionals);
  const count = countOf("seeds", values.seeds);
  const first = countOf("first-seed", values["first-seed"]);
  const seeds = Array.from({ length: count }, (_, at) => first + at);
  const variants = (["kafka", "secure", "delivery", "mqtt", "amqp", "queues", "tiered"] as const).filter(
    (name) => values[name],
  );
  if (variants.length > 1) {
    process.stderr.write(`--${variants.join(" and --")} cannot be combined\nusage: ${usage}\n`);
    return 2;
  }
  const kind = variants[0] ?? (values.cluster ? "cluster" : "broker");
  if (values.trace) return trace(first, kind);
  const jobs = Math.max(1, countOf("jobs", values.jobs));
  const [result] = await runBatches([{ kind, seeds }], jobs);
  return result!.isGood ? 0 : 1;
}

async function trace(seed: number, kind: SeedKind): Promise<number> {
  const { outcome, configuration, history, serverLog } = await runSeed(seed, kind);
  mkdirSync(traceDirectory, { recursive: true });
  const historyFile = `${traceDirectory}/${kind}-${seed}.history.ndjson`;
  writeFileSync(historyFile, toNdjson(history));
  const lines = [
    ...outcome.tail,
    serverLog,
    JSON.stringify(configuration, (_, value) => (value instanceof Map ? Object.fromEntries(value) : value)),
    `history: ${historyFile}`,
    ...outcome.violations,
    `seed ${seed}: hash ${outcome.hash}, ${outcome.violations.length} violations, ${outcome.operations} operations, ${outcome.events} events`,
  ];
  process.stdout.write(`${lines.join("\n")}\n`);
  return outcome.violations.length === 0 ? 0 : 1;
}

process.exitCode = await main();
