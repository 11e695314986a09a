// Seeds of pipelines with state: `node test/sim/state/main.ts SEEDS [FIRST]`. It exits with 1 at the
// first seed whose output is not exact.

import { type Counts, runHistory } from "./history.ts";

const [seeds = "20", first = "1"] = process.argv.slice(2);
const counts: Counts = { sales: 0, "late records": 0, faults: 0, aborts: 0, "unknown commits": 0, restores: 0 };

for (let seed = Number(first); seed < Number(first) + Number(seeds); seed++) {
  try {
    await runHistory(seed, counts);
  } catch (error) {
    process.stdout.write(`seed ${seed}: ${error instanceof Error ? error.stack : String(error)}\n`);
    process.exit(1);
  }
}
const paths = Object.entries(counts).map(([name, count]) => `${count} ${name}`);
process.stdout.write(`${seeds} seeds of pipelines with state, all exact: ${paths.join(", ")}\n`);
process.exit(0);
