// Runs the fast tier's tests with what a Mac lacks: no native data path, no /proc, and only 256 descriptors.
// Arguments select test files. `process.platform` stays as it is, since native modules load by it.

import { finish, runProgram, vitestProgram } from "./run-program.ts";

const nodeOptions = ["--no-experimental-ffi", `--import=${import.meta.resolve("./hide-proc.ts")}`];
const env = { VARVE_TEST_TIER: "fast", NODE_OPTIONS: nodeOptions.join(" ") };
const program = vitestProgram("unit as on a Mac", env, process.argv.slice(2));

const { tally } = await runProgram({ ...program, descriptorLimit: 256 });
// The tests of the native data path skip here. They are listed but not counted, since `npm test` runs them.
finish({ ...tally, skipped: 0 });
