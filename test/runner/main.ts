// `npm test [-- NAME …]`: runs the fast tier, or else what the names select: tiers, suites or programs
// of suites.ts, and every test file about a package or protocol.

import { finish, type Program, runProgram, vitestProgram } from "./run-program.ts";
import { type Suite, seedsAbout, suites } from "./suites.ts";
import { nothing, sum, type Tally } from "./tally.ts";
import { filesAbout } from "./tiers.ts";

const namesOf = (suite: Suite, program: Program) => [
  suite.tier,
  suite.name,
  program.name,
  program.group ?? program.name,
];

const requested = process.argv.length > 2 ? process.argv.slice(2) : ["fast"];
const known = new Set(suites.flatMap((suite) => suite.programs.flatMap((program) => namesOf(suite, program))));
const subjects = requested.filter((name) => !known.has(name));
const unknown = subjects.filter((name) => filesAbout(name).length === 0);
if (unknown.length > 0) {
  const choices = `a package or protocol, such as raft or mqtt, or one of ${[...known].join(", ")}`;
  console.error(`npm test: unknown name ${unknown.join(", ")}; name ${choices}`);
  process.exit(2);
}

const tallies: Tally[] = [];

async function runAll(programs: readonly Program[], concurrency: number): Promise<void> {
  const queue = programs.values();
  const work = async () => {
    for (const program of queue) tallies.push(await runProgram(program));
  };
  await Promise.all(Array.from({ length: concurrency }, work));
}

for (const suite of suites) {
  const isRequested = (program: Program) => namesOf(suite, program).some((name) => requested.includes(name));
  await runAll(suite.programs.filter(isRequested), suite.concurrency);
}
if (subjects.length > 0)
  await runAll([vitestProgram("tests", {}, subjects.flatMap(filesAbout)), ...subjects.flatMap(seedsAbout)], 2);
finish(tallies.reduce(sum, nothing));
