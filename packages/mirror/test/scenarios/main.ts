// Runs mirror seeds until one fails. Usage: node main.ts COUNT FIRST_SEED

import { runMirrorSeed } from "./seed.ts";

const [count = 1, first = 1] = process.argv.slice(2).map(Number);

for (let seed = first; seed < first + count; seed += 1) {
  await runMirrorSeed(seed).catch((error: Error) => {
    console.error(`seed ${seed}: ${error.stack}`);
    process.exit(1);
  });
}
console.log(`${count} mirror seeds from ${first} are clean`);
process.exit(0);
