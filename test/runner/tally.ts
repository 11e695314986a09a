// Counts passed, failed and skipped tests from exit codes, summary lines and vitest reports.

import type { Duration } from "./cpu-time.ts";

export interface Tally {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  /** The name and reason of each skipped test or program. */
  readonly skipReasons: readonly string[];
}

export const nothing: Tally = { passed: 0, failed: 0, skipped: 0, skipReasons: [] };

export function sum(a: Tally, b: Tally): Tally {
  return {
    passed: a.passed + b.passed,
    failed: a.failed + b.failed,
    skipped: a.skipped + b.skipped,
    skipReasons: [...a.skipReasons, ...b.skipReasons],
  };
}

export function tallyOfExit(code: number): Tally {
  return code === 0 ? { ...nothing, passed: 1 } : { ...nothing, failed: 1 };
}

export function tallyOfSkip(name: string, reason: string): Tally {
  return { ...nothing, skipped: 1, skipReasons: [`${name}: ${reason}`] };
}

/** Whether a skip is a failure. Only Linux with Node 26 can run every test, so its CI catches a test that never runs. */
export function mustRunEveryTest({
  env,
  platform,
  versions,
}: Pick<NodeJS.Process, "env" | "platform" | "versions">): boolean {
  return env.CI === "true" && platform === "linux" && Number.parseInt(versions.node, 10) >= 26;
}

/** Counts skips as failures. */
export function withoutSkips(tally: Tally): Tally {
  return { ...tally, failed: tally.failed + tally.skipped, skipped: 0 };
}

export function formatTally(tally: Tally): string {
  return `${tally.passed} passed, ${tally.failed} failed, ${tally.skipped} skipped`;
}

/** Reads the line of `formatTally` that ends `output`. A run that failed without a failed test counts as one failure. */
export function tallyOfLastLine(output: string, code: number): Tally {
  const match = /^(\d+) passed, (\d+) failed, (\d+) skipped\s*$(?![\s\S])/m.exec(output);
  const [passed = 0, failed = 0, skipped = 0] = match?.slice(1).map(Number) ?? [];
  return failingIfUnexplained({ passed, failed, skipped, skipReasons: [] }, code);
}

/** What reporter.ts writes. A batch of seeds writes it too, with each kind of seed as a file. */
export interface VitestReport {
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly duration: Duration;
    readonly assertionResults: readonly { readonly fullName: string; readonly status: string }[];
  }[];
}

/**
 * @param report undefined if vitest ended before it wrote one.
 * @param code vitest's exit code. A failure outside any test, such as an unhandled rejection or a
 * file that does not load, counts as one failed test.
 */
export function tallyOfVitest(report: VitestReport | undefined, code: number): Tally {
  let tally = nothing;
  for (const file of report?.testResults ?? []) {
    if (file.assertionResults.length === 0 && file.status === "failed") tally = sum(tally, tallyOfExit(1));
    for (const test of file.assertionResults) {
      if (test.status === "passed") tally = sum(tally, tallyOfExit(0));
      else if (test.status === "failed") tally = sum(tally, tallyOfExit(1));
      else tally = sum(tally, tallyOfSkip(`${file.name} › ${test.fullName}`, `marked "${test.status}" in its file`));
    }
  }
  return failingIfUnexplained(tally, code);
}

/** Adds a failure if no test failed, although the program did or no test was found. */
function failingIfUnexplained(tally: Tally, code: number): Tally {
  const isUnexplained = tally.failed === 0 && (code !== 0 || tally.passed + tally.skipped === 0);
  return isUnexplained ? sum(tally, tallyOfExit(1)) : tally;
}
