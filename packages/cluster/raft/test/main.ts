// Runs random histories of a quorum: `node packages/cluster/raft/test/main.ts HISTORIES [FIRST]`. Exits with 1 at
// the first history that breaks an invariant, and prints its seed.

import { drawnHistory } from "./random-history.ts";

const [histories = "1000", first = "1"] = process.argv.slice(2);

for (let seed = Number(first); seed < Number(first) + Number(histories); seed++) {
  try {
    drawnHistory(seed);
  } catch (error) {
    process.stdout.write(`seed ${seed}: ${error instanceof Error ? error.message.split("\n")[0] : String(error)}\n`);
    process.exit(1);
  }
}
process.stdout.write(`${histories} histories of a quorum, no violation\n`);
