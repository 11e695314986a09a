// A pass counts only for the exact commit that was tested.

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { PassRecord } from "./pass-record.ts";
import { tallyOfExit, tallyOfSkip } from "./tally.ts";

const passed = tallyOfExit(0);

function createClone() {
  const cwd = mkdtempSync(join(tmpdir(), "varve-record-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const settings = ["user.name=test", "user.email=test@example.com", "commit.gpgsign=false"];
  const git = (...args: string[]) => execFileSync("git", [...settings.flatMap((s) => ["-c", s]), ...args], { cwd });
  const write = (text: string) => writeFileSync(join(cwd, "file"), text);
  const commit = (text: string) => {
    write(text);
    git("add", "file");
    git("commit", "--message", text);
  };
  git("init", "--quiet");
  commit("first");
  return { write, commit, startRun: () => new PassRecord(join(cwd, ".git/passed"), cwd) };
}

test("a pass holds for its own stage and commit, in a clean tree", () => {
  const { write, commit, startRun } = createClone();
  startRun().update("kills", passed);
  expect(startRun().hasPassed("kills")).toBe(true);
  expect(startRun().hasPassed("seeds")).toBe(false);
  write("edited");
  expect(startRun().hasPassed("kills")).toBe(false);
  commit("second");
  expect(startRun().hasPassed("kills")).toBe(false);
});

test.each([tallyOfExit(1), tallyOfSkip("compose", "no engine")])("%j removes an earlier pass", (tally) => {
  const { startRun } = createClone();
  startRun().update("compose", passed);
  startRun().update("compose", tally);
  expect(startRun().hasPassed("compose")).toBe(false);
});

test("a run that starts or ends with uncommitted changes records nothing", () => {
  const { write, startRun } = createClone();
  const startedClean = startRun();
  write("edited");
  startedClean.update("kills", passed);
  const startedEdited = startRun();
  write("first");
  startedEdited.update("kills", passed);
  expect(startRun().hasPassed("kills")).toBe(false);
});
