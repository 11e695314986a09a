// Runs the fast tier's tests with every unsupported use of Node switched off. Arguments select test files.

import { finish, runProgram, vitestProgram } from "./run-program.ts";

const env = { VARVE_TEST_TIER: "fast", VARVE_DISABLE_NODE_INTERNALS: "true" };

const { tally } = await runProgram(vitestProgram("unit without Node internals", env, process.argv.slice(2)));
// The tests of those uses skip here. They are listed but not counted, since `npm test` runs them.
finish({ ...tally, skipped: 0 });
