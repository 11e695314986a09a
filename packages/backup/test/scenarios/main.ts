// Runs backup seeds until one fails, for the planted bugs. Usage: node main.ts COUNT FIRST_SEED

import { runBackupSeed } from "./seed.ts";

const [count = 1, first = 1] = process.argv.slice(2).map(Number);

// The source's clock stands while the target runs, and a warning of that would hide the failure's line.
process.removeAllListeners("warning");

for (let seed = first; seed < first + count; seed += 1) {
  await runBackupSeed(seed).catch((error: unknown) => {
    console.error(`seed ${seed}: ${error}`);
    process.exit(1);
  });
}
process.exit(0);
