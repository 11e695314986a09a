// Random histories of controllers from the command line: `node
// packages/controller/test/quorum/main.ts HISTORIES [FIRST]`. It ends with 1 at the first that
// breaks a promise, and names its seed.

import { drawnHistory } from "./history.ts";

const [histories = "100", first = "1"] = process.argv.slice(2);

for (let seed = Number(first); seed < Number(first) + Number(histories); seed++) {
  try {
    await drawnHistory(seed);
  } catch (error) {
    process.stdout.write(`seed ${seed}: ${error instanceof Error ? error.message.split("\n")[0] : String(error)}\n`);
    process.exit(1);
  }
}
process.stdout.write(`${histories} histories of controllers, no violation\n`);
process.exit(0);
