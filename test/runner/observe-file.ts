// Runs before each test file: measures its CPU time for reporter.ts, and records its processes' output.

import { afterAll, expect } from "vitest";
import { recordChildLogs } from "./child-logs.ts";
import { totalCpuSeconds } from "./cpu-time.ts";

recordChildLogs(expect.getState().testPath, () => expect.getState().currentTestName);

const cpuSecondsAtStart = totalCpuSeconds();
// biome-ignore lint/correctness/noEmptyPattern: Vitest requires a hook to destructure its fixtures.
afterAll(({}, file) => {
  Object.assign(file.meta, { cpuSeconds: totalCpuSeconds() - cpuSecondsAtStart });
});
