// Runs product seeds with fixed features until every operation and CLI command has been called, and fails otherwise.
// Usage: node test/sim/product/coverage/main.ts [--between-nodes]

import { parseFlags } from "../../../support/flags.ts";
import { runSeed } from "../../run-seed.ts";
import { clientRows, nodeRows, outdatedReasons, uncalledRows } from "./rows.ts";

/** These call what a client can. Add the workload or event that calls a new operation. */
const clientFeatures = [
  "all-commands",
  "access-control",
  "monitoring",
  "pipeline",
  "work",
  "raw-jobs",
  "job-refs",
  "repair",
  "keys",
];
/** Whether a node calls a peer or itself depends on where the leaders are, so these take turns for several seeds. */
const nodeFeatures = [
  ["three-nodes", "return", "groups", "purges", "mqtt-session", "bound-queue", "schedules"],
  ["stalled-rejoin", "rising-level", "raw-jobs", "work", "amqp091"],
  ["three-nodes", "faults", "tiering", "moves", "heavy-load", "work"],
  ["three-nodes", "added-partitions", "key-order", "sns-fifo"],
];

const { values } = parseFlags("node test/sim/product/coverage/main.ts [--between-nodes]", {
  options: { "between-nodes": { type: "boolean", default: false } },
});
const rows = values["between-nodes"] ? nodeRows : clientRows;
const plans: readonly string[][] = values["between-nodes"]
  ? Array.from({ length: 6 }, () => [clientFeatures, ...nodeFeatures, ...nodeFeatures]).flat()
  : [clientFeatures, clientFeatures, clientFeatures];

const counters = new Set<string>();
const problems: string[] = [];
let seed = 0;
while (uncalledRows(rows, counters).length > 0 && problems.length === 0 && seed < plans.length) {
  const features = plans[seed++]!;
  const { counts, violations } = (await runSeed(seed, "product", features)).outcome;
  for (const name of Object.keys(counts)) counters.add(name);
  const again = `npm run sim -- --product --with ${features.join()} --first-seed ${seed} --trace`;
  if (violations.length > 0) problems.push(`seed ${seed} FAILED; again: ${again}`, ...violations);
}
if (problems.length === 0) {
  for (const row of uncalledRows(rows, counters))
    problems.push(`${row} was not called; call it in a workload, event or script, or give a reason in reasons.ts`);
  for (const row of outdatedReasons(counters)) problems.push(`${row} is called or gone; delete it from reasons.ts`);
}
const summary = `coverage: ${rows.length} rows, ${seed} seeds, ${problems.length} problems`;
process.stdout.write(`${[...problems, summary].join("\n")}\n`);
process.exit(problems.length === 0 ? 0 : 1);
