// What the runner keeps of a program that fails.

import { spawnSync } from "node:child_process";
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execPath } from "node:process";
import { expect, onTestFinished, test } from "vitest";

/** Runs a system test whose server writes to a pipe that the test never reads. */
function runSystemTest(exitCode: number) {
  const directory = mkdtempSync(join(tmpdir(), "varve-failures-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const program = join(directory, "program.mjs");
  writeFileSync(
    program,
    `import { spawn } from "node:child_process";
     spawn(process.execPath, ["-e", "console.error('waiting for node', 1 + 1); process.exit(3)"]).on("close", () => {
       console.log("the cluster never formed");
       process.exit(${exitCode});
     });`,
  );
  const runner = `
    import { finish, runProgram } from "./test/runner/run-program.ts";
    import { jobsOf } from "./test/runner/work.ts";
    const program = { name: "the chart", args: [${JSON.stringify(program)}] };
    const [job] = jobsOf([{ stage: { load: "processes" }, name: program.name, program }]);
    finish((await runProgram(job.program)).tally);`;
  const env = { VARVE_TEST_FAILURES: join(directory, "failures") };
  const { status, stdout } = spawnSync(execPath, ["--input-type=module", "-e", runner], { env, encoding: "utf8" });
  return { status, lines: stdout.trimEnd().split("\n"), kept: globSync(join(directory, "failures/*/*/*")).sort() };
}

test("a failed system test leaves its output and its processes' logs in the directory that the run prints", () => {
  const { status, lines, kept } = runSystemTest(1);
  expect(status).toBe(1);
  expect(lines.slice(-2)).toEqual([
    `the logs of the failed tests are in ${join(kept[0]!, "../..")}`,
    "0 passed, 1 failed, 0 skipped",
  ]);
  expect(kept.map((path) => readFileSync(path, "utf8"))).toEqual([
    expect.stringMatching(/\nwaiting for node 2\n.* ended with 3\n$/),
    "the cluster never formed\n",
  ]);
});

test("a system test that passes leaves nothing", () => {
  const lines = [expect.stringMatching(/^ok +the chart/), "1 passed, 0 failed, 0 skipped"];
  expect(runSystemTest(0)).toEqual({ status: 0, lines, kept: [] });
});
