// Runs one program of a test tier as a child process and counts its results.

import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { constants, setPriority } from "node:os";
import { formatTally, type Tally, tallyOfExit, tallyOfSkip, tallyOfVitest, withoutSkips } from "./tally.ts";

export interface Program {
  readonly name: string;
  /** A name that selects this program and its like. */
  readonly group?: string;
  /** Arguments to Node, relative to the repository root. */
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Where reporter.ts writes the results. Without one, the exit code counts as one test. */
  readonly report?: string;
  /** Streams the output. By default it is printed only on failure. */
  readonly isShown?: boolean;
  /** Runs at the lowest priority, on the CPU time that its neighbours leave. */
  readonly isBackground?: boolean;
  /** Returns why the program cannot run on this machine, if it cannot. */
  readonly skipReason?: () => string | undefined;
}

const timeoutMs = 60 * 60_000;
const running = new Set<ChildProcess>();

for (const signal of ["SIGINT", "SIGTERM"] as const) {
  process.once(signal, () => {
    for (const child of running) child.kill(signal);
    process.exit(1);
  });
}

/** @param filters Vitest's flags, or parts of test file paths; all files if empty. */
export function vitestProgram(name: string, env: Record<string, string>, filters: readonly string[] = []): Program {
  const report = `node_modules/.cache/varve-test/${name}.json`;
  const args = ["node_modules/vitest/vitest.mjs", "run", "--reporter=./test/runner/reporter.ts", ...filters];
  return { name, args, env: { ...env, VARVE_TEST_PROGRAM: name }, report, isShown: true };
}

export async function runProgram(program: Program): Promise<Tally> {
  const { name, report } = program;
  const skipReason = program.skipReason?.();
  if (skipReason !== undefined) return tallyOfSkip(name, skipReason);
  if (report !== undefined) rmSync(report, { force: true });
  const startedAtMs = performance.now();
  const { code, output } = await run(program);
  const tally =
    report === undefined
      ? tallyOfExit(code)
      : tallyOfVitest(existsSync(report) ? readFileSync(report, "utf8") : undefined, code);
  const seconds = ((performance.now() - startedAtMs) / 1000).toFixed(1);
  console.log(`${tally.failed === 0 ? "ok    " : "FAILED"} ${name} (${seconds} s)`);
  if (tally.failed > 0 && output !== "") console.log(output.trimEnd());
  return tally;
}

/** Prints `N passed, N failed, N skipped` and sets the exit code. With CI=true a skip is a failure. */
export function finish(tally: Tally): void {
  for (const line of new Set(tally.skipReasons)) console.log(`skipped: ${line}`);
  const total = process.env.CI === "true" ? withoutSkips(tally) : tally;
  if (total.skipped < tally.skipped) console.log("CI=true: skipped tests count as failures");
  console.log(formatTally(total));
  process.exitCode = total.failed === 0 ? 0 : 1;
}

function run({
  args,
  env,
  isShown,
  isBackground,
}: Program): Promise<{ readonly code: number; readonly output: string }> {
  return new Promise((resolve) => {
    const output: Buffer[] = [];
    const child = spawn(process.execPath, args, {
      env: { ...process.env, ...env },
      stdio: isShown ? ["ignore", "inherit", "inherit"] : ["ignore", "pipe", "pipe"],
      timeout: timeoutMs,
    });
    running.add(child);
    if (isBackground && child.pid !== undefined) setPriority(child.pid, constants.priority.PRIORITY_LOW);
    child.stdout?.on("data", (chunk: Buffer) => output.push(chunk));
    child.stderr?.on("data", (chunk: Buffer) => output.push(chunk));
    child.on("error", (error) => output.push(Buffer.from(`${error.message}\n`)));
    child.on("close", (code, signal) => {
      running.delete(child);
      if (signal !== null) output.push(Buffer.from(`ended by ${signal}\n`));
      resolve({ code: code ?? 1, output: Buffer.concat(output).toString() });
    });
  });
}
