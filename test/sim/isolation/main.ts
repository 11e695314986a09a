// Runs seeds of the isolation test until one fails.
// Usage: node test/sim/isolation/main.ts [COUNT [FIRST_SEED]] [--only PATTERN] [--trace] [--record]

import { writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { outcomesPath, recordedOutcomes, runIsolation } from "./run.ts";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { only: { type: "string" }, trace: { type: "boolean" }, record: { type: "boolean" } },
});
if (values.record && values.only !== undefined) throw new Error("--record needs all rows, so leave out --only");
const [count = 1, first = 1] = positionals.map(Number);
const print = (line: string) => void process.stdout.write(`${line}\n`);
const options = { only: new RegExp(values.only ?? ""), trace: values.trace ? print : undefined };

try {
  for (let seed = first; seed < first + count; seed++)
    await runSeed(seed).catch((error) => Promise.reject(`seed ${seed}: ${error.stack}`));
  print(`${count} seeds passed`);
} catch (problem) {
  print(String(problem));
  process.exitCode = 1;
}

async function runSeed(seed: number): Promise<void> {
  const outcomes = await runIsolation(seed, options);
  const wellFormed = outcomes.filter((line) => /\t(ok|denied|rejected)\t/.test(line));
  if (values.record) writeFileSync(outcomesPath, `${wellFormed.join("\n")}\n`);
  const unexpected = new Set(outcomes).difference(new Set(recordedOutcomes()));
  if (unexpected.size > 0) throw new Error(`outcomes.tsv lacks these lines:\n${[...unexpected].join("\n")}`);
}
