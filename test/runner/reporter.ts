// A vitest reporter that prints progress and failures, and writes the results to the file VARVE_TEST_REPORT.

import { rmSync, writeFileSync } from "node:fs";
import { relative, sep } from "node:path";
import type { Reporter, SerializedError, TestModule } from "vitest/node";
import { logDirectoryOf } from "./child-logs.ts";
import type { VitestReport } from "./tally.ts";

const progressSteps = 5;
/** A run of fewer files prints no progress. */
const progressFilesMin = 100;

export default class BriefReporter implements Reporter {
  readonly #name = process.env.VARVE_TEST_PROGRAM ?? "tests";
  #files = 0;
  #done = 0;

  onTestRunStart(files: readonly unknown[]): void {
    this.#files = files.length;
  }

  onTestModuleEnd(file: TestModule): void {
    const path = pathOf(file);
    for (const suite of [file, ...file.children.allSuites()]) printFailure(path, suite.errors());
    for (const test of file.children.allTests("failed"))
      printFailure(`${path} › ${test.fullName}`, test.result().errors ?? []);
    const isStep = ++this.#done % Math.ceil(this.#files / progressSteps) === 0 && this.#done < this.#files;
    if (isStep && this.#files >= progressFilesMin)
      console.log(`       ${this.#name}: ${this.#done} of ${this.#files} files`);
  }

  onTestRunEnd(files: readonly TestModule[], unhandled: readonly SerializedError[]): void {
    printFailure("outside any test", unhandled);
    writeFileSync(process.env.VARVE_TEST_REPORT!, JSON.stringify(reportOf(files)));
    // An error outside any test may come from any file, so the logs of all are kept.
    if (unhandled.length === 0) removeLogs(files.filter((file) => file.state() === "passed"));
  }
}

function pathOf(file: TestModule): string {
  return relative(process.cwd(), file.moduleId).replaceAll(sep, "/");
}

function removeLogs(files: readonly TestModule[]): void {
  for (const directory of files.flatMap((file) => logDirectoryOf(file.moduleId) ?? []))
    rmSync(directory, { recursive: true, force: true });
}

function reportOf(files: readonly TestModule[]): VitestReport {
  const testResults = files.map((file) => {
    const { collectDuration, duration } = file.diagnostic();
    const seconds = (collectDuration + duration) / 1000;
    // observe-file.ts sets the CPU time, unless the file failed to load.
    const { cpuSeconds = seconds } = file.meta() as { readonly cpuSeconds?: number };
    const assertionResults = [...file.children.allTests()].map((test) => ({
      fullName: test.fullName,
      status: test.result().state,
    }));
    return { name: pathOf(file), status: file.state(), duration: { seconds, cpuSeconds }, assertionResults };
  });
  return { testResults };
}

function printFailure(where: string, errors: readonly SerializedError[]): void {
  for (const { name, message, diff, stacks = [], cause } of errors) {
    const frames = stacks.slice(0, 6).map(({ file, line }) => `    at ${relative(process.cwd(), file)}:${line}`);
    const parts = [`FAILED ${where}`, `${name}: ${message}`, diff, ...frames, cause && `caused by: ${cause.message}`];
    console.log(`${parts.filter(Boolean).join("\n")}\n`);
  }
}
