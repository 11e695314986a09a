// Random histories of replicas from the command line: `node
// packages/broker/test/replication/main.ts HISTORIES [FIRST]`. It ends with 1 at the first that
// breaks an invariant, and names its seed.

import { runHistory } from "./history.ts";

const [histories = "100", first = "1"] = process.argv.slice(2);

for (let seed = Number(first); seed < Number(first) + Number(histories); seed++) {
  try {
    await runHistory(seed);
  } catch (error) {
    process.stdout.write(`seed ${seed}: ${error instanceof Error ? error.message.split("\n")[0] : String(error)}\n`);
    process.exit(1);
  }
}
process.stdout.write(`${histories} histories of replicas, no violation\n`);
process.exit(0);
