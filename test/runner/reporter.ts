// A vitest reporter that prints progress and failures, and writes the results and each file's duration to files.

import { mkdirSync, writeFileSync } from "node:fs";
import { relative } from "node:path";
import type { Reporter, SerializedError, TestModule } from "vitest/node";
import type { VitestReport } from "./tally.ts";

const progressSteps = 5;
const directory = "node_modules/.cache/varve-test";

export default class BriefReporter implements Reporter {
  readonly #name = process.env.VARVE_TEST_PROGRAM ?? "tests";
  readonly #durations: (readonly [seconds: number, path: string])[] = [];
  #files = 0;

  onTestRunStart(files: readonly unknown[]): void {
    this.#files = files.length;
  }

  onTestModuleEnd(file: TestModule): void {
    const path = relative(process.cwd(), file.moduleId);
    for (const suite of [file, ...file.children.allSuites()]) printFailure(path, suite.errors());
    for (const test of file.children.allTests("failed"))
      printFailure(`${path} › ${test.fullName}`, test.result().errors ?? []);
    const { collectDuration, duration } = file.diagnostic();
    const done = this.#durations.push([(collectDuration + duration) / 1000, path]);
    if (done % Math.ceil(this.#files / progressSteps) === 0 && done < this.#files)
      console.log(`       ${this.#name}: ${done} of ${this.#files} files`);
  }

  onTestRunEnd(files: readonly TestModule[], unhandled: readonly SerializedError[]): void {
    printFailure("outside any test", unhandled);
    const lines = this.#durations.sort(([a], [b]) => b - a).map(([seconds, path]) => `${seconds.toFixed(1)}\t${path}`);
    mkdirSync(directory, { recursive: true });
    writeFileSync(`${directory}/${this.#name}-seconds.tsv`, `${lines.join("\n")}\n`);
    writeFileSync(`${directory}/${this.#name}.json`, JSON.stringify(reportOf(files)));
    if (process.env.CI === "true") console.log(["slowest files, in seconds:", ...lines.slice(0, 20)].join("\n"));
  }
}

function reportOf(files: readonly TestModule[]): VitestReport {
  const testResults = files.map((file) => ({
    name: file.moduleId,
    status: file.state(),
    assertionResults: [...file.children.allTests()].map((test) => ({
      fullName: test.fullName,
      status: test.result().state,
    })),
  }));
  return { testResults };
}

function printFailure(where: string, errors: readonly SerializedError[]): void {
  for (const { name, message, diff, stacks = [], cause } of errors) {
    const frames = stacks.slice(0, 6).map(({ file, line }) => `    at ${relative(process.cwd(), file)}:${line}`);
    const parts = [`FAILED ${where}`, `${name}: ${message}`, diff, ...frames, cause && `caused by: ${cause.message}`];
    console.log(`${parts.filter(Boolean).join("\n")}\n`);
  }
}
