// `npm test [-- NAME …]`: runs the named tiers, suites or programs of suites.ts; by default the
// fast tier.

import { finish, type Program, runProgram } from "./run-program.ts";
import { type Suite, suites } from "./suites.ts";
import { nothing, sum, type Tally } from "./tally.ts";

const namesOf = (suite: Suite, program: Program) => [suite.tier, suite.name, program.name];

const requested = process.argv.length > 2 ? process.argv.slice(2) : ["fast"];
const known = new Set(suites.flatMap((suite) => suite.programs.flatMap((program) => namesOf(suite, program))));
const unknown = requested.filter((name) => !known.has(name));
if (unknown.length > 0) {
  console.error(`npm test: unknown name ${unknown.join(", ")}; choose from ${[...known].join(", ")}`);
  process.exit(2);
}

const tallies: Tally[] = [];
for (const suite of suites) {
  const queue = suite.programs
    .filter((program) => namesOf(suite, program).some((name) => requested.includes(name)))
    .values();
  const work = async () => {
    for (const program of queue) tallies.push(await runProgram(program));
  };
  await Promise.all(Array.from({ length: suite.concurrency }, work));
}
finish(tallies.reduce(sum, nothing));
