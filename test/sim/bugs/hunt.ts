// Runs simulator seeds in a patched tree until one fails, and prints the count and the violation as JSON.
// Usage: node test/sim/bugs/hunt.ts COUNT FIRST_SEED broker|cluster|secure|delivery|mqtt|amqp|queues|tiered

import { runSeed, type SeedKind } from "../run-seed.ts";

const [count = "1", first = "1", kind = "broker"] = process.argv.slice(2);

let found: string | undefined;
let seeds = 0;
while (found === undefined && seeds < Number(count)) {
  const { outcome } = await runSeed(Number(first) + seeds, kind as SeedKind);
  seeds++;
  found = outcome.violations[0]?.split("\n")[0];
}
process.stdout.write(`${JSON.stringify({ seeds, found })}\n`);
process.exit(found === undefined ? 0 : 1);
