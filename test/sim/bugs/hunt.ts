// Runs simulator seeds in a patched tree until one fails, and prints the count and the violation as JSON.
// Usage: node test/sim/bugs/hunt.ts COUNT FIRST_SEED PRESET [FEATURE…]
// With features, it skips the seeds that lack one of them, and counts those too.

import { failureKindOf } from "../liveness/episode-plan.ts";
import { type Preset, planSeed } from "../presets.ts";
import { runPlan } from "../run-seed.ts";

const [count = "1", first = "1", preset = "broker", ...needed] = process.argv.slice(2);

let found: string | undefined;
let seeds = 0;
while (found === undefined && seeds < Number(count)) {
  const seed = Number(first) + seeds++;
  const plan = planSeed(seed, preset as Preset);
  if (!needed.every((name) => plan.features?.includes(name) || name === failureKindOf(seed))) continue;
  const { outcome } = await runPlan(seed, plan);
  found = outcome.violations[0]?.split("\n")[0];
}
process.stdout.write(`${JSON.stringify({ seeds, found })}\n`);
process.exit(found === undefined ? 0 : 1);
