// The churn as a program of the test runner.

import type { Program } from "../../../runner/run-program.ts";

/** Runs at full speed, since the runner gives it a core. */
export function churnProgram(minutes: number): Program {
  return {
    name: "churn",
    args: ["test/system/ageing/churn.ts", "--minutes", String(minutes), "--cpu-percent", "200"],
    skipReason: () => (process.platform === "linux" ? undefined : "needs Linux's /proc"),
  };
}
