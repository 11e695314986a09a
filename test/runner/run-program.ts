// Runs one program of a test run as a child process, and counts its results.

import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { constants, setPriority, tmpdir } from "node:os";
import { join } from "node:path";
import { childrenCpuSeconds, type Duration } from "./cpu-time.ts";
import { failureLogsDirectory, keepFailureLogs } from "./failure-logs.ts";
import {
  formatTally,
  mustRunEveryTest,
  type Tally,
  tallyOfExit,
  tallyOfLastLine,
  tallyOfSkip,
  tallyOfVitest,
  type VitestReport,
  withoutSkips,
} from "./tally.ts";

export interface Program {
  readonly name: string;
  /** A name that selects this program and its like. */
  readonly group?: string;
  /** Runs npm in place of Node. */
  readonly isNpm?: boolean;
  /** The soft and hard `ulimit -n` of the program. It needs `sh`. */
  readonly descriptorLimit?: number;
  /** The command's arguments. Paths are relative to the repository root. */
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /**
   * Where the counts come from: the file VARVE_TEST_REPORT, or the output's last line. By default the exit code
   * counts as one test.
   */
  readonly countedBy?: "report" | "last line";
  /** Streams the output. By default it is printed only on failure. */
  readonly isShown?: boolean;
  /** Runs at a low priority, mostly on the CPU time that its neighbours leave. */
  readonly isBackground?: boolean;
  /** Records the output of the program's own child processes, to keep it if the program fails. */
  readonly hasChildLogs?: boolean;
  /** Returns why the program cannot run on this machine, if it cannot. */
  readonly skipReason?: () => string | undefined;
}

export interface Outcome extends Duration {
  readonly tally: Tally;
  /** The duration of each test file or sample of seeds, by its name. */
  readonly files: ReadonlyMap<string, Duration>;
}

const timeoutMs = 60 * 60_000;
/** How long output may still arrive after an exit. A process that a test leaked can hold the pipes open for ever. */
const drainMs = 2_000;
/** How long a program that has timed out may take to exit, before it is killed. */
const graceMs = 30_000;
/** Each running program, with a function that keeps what it has logged so far. */
const running = new Map<ChildProcess, () => void>();
let countedCpuSeconds = 0;

// A run is often interrupted because a test hangs, so the logs of the running programs are kept too.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT"] as const) {
  process.on(signal, () => {
    terminateDescendants();
    for (const keepLogs of running.values()) keepLogs();
    if (running.size > 0) console.log(`the logs of the failed and interrupted tests are in ${failureLogsDirectory()}`);
    process.exit(1);
  });
}

/** The launcher makes this process the leader of a group, which also holds the servers that tests have started. */
function terminateDescendants(): void {
  try {
    process.kill(-process.pid, "SIGTERM");
  } catch {
    // There is no such group on Windows, or without the launcher.
    for (const child of running.keys()) child.kill("SIGTERM");
  }
}

/** @param filters Vitest's flags, or parts of test file paths; all files if empty. */
export function vitestProgram(name: string, env: Record<string, string>, filters: readonly string[] = []): Program {
  const args = ["node_modules/vitest/vitest.mjs", "run", "--reporter=./test/runner/reporter.ts", ...filters];
  const hasChildLogs = env.VARVE_TEST_TIER === "system";
  return { name, args, env: { ...env, VARVE_TEST_PROGRAM: name }, countedBy: "report", isShown: true, hasChildLogs };
}

/** Prints one line for the program, and its output if it fails. */
export async function runProgram(program: Program): Promise<Outcome> {
  const { name } = program;
  const skipReason = program.skipReason?.();
  if (skipReason !== undefined)
    return { tally: tallyOfSkip(name, skipReason), seconds: 0, cpuSeconds: 0, files: new Map() };
  const scratch = mkdtempSync(join(tmpdir(), "varve-run-"));
  const removeScratch = () => rmSync(scratch, { recursive: true, force: true, maxRetries: 3 });
  try {
    const reportFile = join(scratch, "report.json");
    const logs = program.hasChildLogs ? join(scratch, "logs") : undefined;
    if (logs !== undefined) mkdirSync(logs);
    const env = { VARVE_TEST_REPORT: reportFile, VARVE_TEST_LOGS: logs };
    const { code, output, ...duration } = await run(program, env, (outputSoFar) => {
      keepFailureLogs(name, outputSoFar, logs);
      removeScratch();
      console.log(`interrupted: ${name}`);
    });
    const report = existsSync(reportFile) ? (JSON.parse(readFileSync(reportFile, "utf8")) as VitestReport) : undefined;
    const tally = tallyOf(program, code, output, report);
    console.log(`${tally.failed === 0 ? "ok    " : "FAILED"} ${name} (${duration.seconds.toFixed(1)} s)`);
    if (tally.failed > 0) {
      if (!program.isShown && output !== "") console.log(output.trimEnd());
      keepFailureLogs(name, output, logs);
    }
    const files = (report?.testResults ?? []).map(({ name, duration }) => [name, duration] as const);
    return { tally, ...duration, files: new Map(files) };
  } finally {
    removeScratch();
  }
}

/** Prints `N passed, N failed, N skipped` and sets the exit code. */
export function finish(tally: Tally): void {
  for (const line of new Set(tally.skipReasons)) console.log(`skipped: ${line}`);
  const total = mustRunEveryTest(process) ? withoutSkips(tally) : tally;
  if (total.skipped < tally.skipped) console.log("CI=true: skipped tests count as failures");
  const logs = failureLogsDirectory();
  if (logs !== undefined) console.log(`the logs of the failed tests are in ${logs}`);
  console.log(formatTally(total));
  process.exitCode = total.failed === 0 ? 0 : 1;
}

function tallyOf({ countedBy }: Program, code: number, output: string, report: VitestReport | undefined): Tally {
  if (countedBy === "report") return tallyOfVitest(report, code);
  return countedBy === "last line" ? tallyOfLastLine(output, code) : tallyOfExit(code);
}

interface Exit extends Duration {
  readonly code: number;
  readonly output: string;
}

function run(
  { isNpm, args, env, isShown, isBackground, descriptorLimit }: Program,
  moreEnv: NodeJS.ProcessEnv,
  onInterrupt: (output: string) => void,
): Promise<Exit> {
  return new Promise((resolve) => {
    const startedAtMs = performance.now();
    const limiter =
      descriptorLimit === undefined ? [] : ["sh", "-c", `ulimit -n ${descriptorLimit} && exec "$@"`, "sh"];
    const [command, ...rest] = [...limiter, isNpm ? "npm" : process.execPath, ...args];
    const child = spawn(command!, rest, {
      env: { ...process.env, ...moreEnv, ...env },
      stdio: ["ignore", "pipe", "pipe"],
      // On Windows, npm is a .cmd file and needs a shell.
      shell: isNpm === true && process.platform === "win32",
      timeout: timeoutMs,
    });
    const lastResort = setTimeout(() => child.kill("SIGKILL"), timeoutMs + graceMs);
    if (isBackground && child.pid !== undefined) setPriority(child.pid, constants.priority.PRIORITY_BELOW_NORMAL);
    const output: Buffer[] = [];
    running.set(child, () => onInterrupt(Buffer.concat(output).toString()));
    const collect = (chunk: Buffer) => {
      output.push(chunk);
      if (isShown) process.stdout.write(chunk);
    };
    child.stdout.on("data", collect);
    child.stderr.on("data", collect);
    child.on("error", (error) => collect(Buffer.from(`${error.message}\n`)));
    let cpuSeconds: number | undefined;
    child.on("exit", () => {
      cpuSeconds = takeChildrenCpuSeconds();
      setTimeout(() => {
        child.stdout.destroy();
        child.stderr.destroy();
      }, drainMs).unref();
    });
    child.on("close", (code, signal) => {
      running.delete(child);
      clearTimeout(lastResort);
      if (signal !== null) collect(Buffer.from(`ended by ${signal}\n`));
      const seconds = (performance.now() - startedAtMs) / 1000;
      const text = Buffer.concat(output).toString();
      resolve({ code: code ?? 1, output: text, seconds, cpuSeconds: cpuSeconds ?? seconds });
    });
  });
}

/** The CPU seconds of the children that have exited since the last call. */
function takeChildrenCpuSeconds(): number | undefined {
  const total = childrenCpuSeconds();
  if (total === undefined) return undefined;
  const added = total - countedCpuSeconds;
  countedCpuSeconds = total;
  return added;
}
