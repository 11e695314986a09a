// How program outcomes add up to the summary line of `npm test`.

import { expect, test } from "vitest";
import {
  formatTally,
  mustRunEveryTest,
  nothing,
  sum,
  tallyOfExit,
  tallyOfLastLine,
  tallyOfSkip,
  tallyOfVitest,
  withoutSkips,
} from "./tally.ts";

const report = (...files: object[]) => ({ testResults: files });
const file = (status: string, ...statuses: string[]) => ({
  name: "a.test.ts",
  status,
  assertionResults: statuses.map((each, at) => ({ fullName: `test ${at}`, status: each })),
});

test("a program that is judged by its exit code is one test", () => {
  expect(formatTally(sum(tallyOfExit(0), tallyOfExit(2)))).toBe("1 passed, 1 failed, 0 skipped");
});

test("vitest's report is counted test by test, and what it skipped is named", () => {
  const tally = tallyOfVitest(
    report(file("passed", "passed", "passed", "skipped"), file("failed", "passed", "failed", "todo")),
    1,
  );
  expect(formatTally(tally)).toBe("3 passed, 1 failed, 2 skipped");
  expect(tally.skipReasons).toEqual([
    'a.test.ts › test 2: marked "skipped" in its file',
    'a.test.ts › test 2: marked "todo" in its file',
  ]);
});

test("a file that does not load is one failure", () => {
  expect(formatTally(tallyOfVitest(report(file("failed"), file("passed", "passed")), 1))).toBe(
    "1 passed, 1 failed, 0 skipped",
  );
});

test("a missing report, an empty run or an unexplained exit code counts as one failure", () => {
  expect(formatTally(tallyOfVitest(undefined, 1))).toBe("0 passed, 1 failed, 0 skipped");
  expect(formatTally(tallyOfVitest(report(), 0))).toBe("0 passed, 1 failed, 0 skipped");
  expect(formatTally(tallyOfVitest(report(file("passed", "passed")), 1))).toBe("1 passed, 1 failed, 0 skipped");
});

test("skips count as failures when they are not allowed", () => {
  const tally = sum(tallyOfExit(0), tallyOfSkip("containers", "no engine on this machine"));
  expect(tally.skipReasons).toEqual(["containers: no engine on this machine"]);
  expect(formatTally(tally)).toBe("1 passed, 0 failed, 1 skipped");
  expect(formatTally(withoutSkips(tally))).toBe("1 passed, 1 failed, 0 skipped");
  expect(formatTally(nothing)).toBe("0 passed, 0 failed, 0 skipped");
});

test.each([
  ["linux", "true", true],
  ["linux", undefined, false],
  ["darwin", "true", false],
  ["win32", "true", false],
] as const)("on %s with CI=%s, a skip is a failure: %s", (platform, CI, expected) => {
  expect(mustRunEveryTest({ platform, env: { CI }, versions: { node: "26.10.0" } })).toBe(expected);
  expect(mustRunEveryTest({ platform, env: { CI }, versions: { node: "24.17.0" } })).toBe(false);
});

test("a nested run is counted by its last line, and as one failure without it", () => {
  const count = (output: string, code: number) => formatTally(tallyOfLastLine(output, code));
  expect(count("ok     unit\n7 passed, 2 failed, 1 skipped\n", 1)).toBe("7 passed, 2 failed, 1 skipped");
  expect(count("7 passed, 0 failed, 0 skipped\n", 1)).toBe("7 passed, 1 failed, 0 skipped");
  expect(count("7 passed, 0 failed, 0 skipped\nended by SIGKILL\n", 0)).toBe("0 passed, 1 failed, 0 skipped");
});
