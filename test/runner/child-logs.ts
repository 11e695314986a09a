// Copies the output of every process that a system test starts into files, without changing what the test reads.
// The runner names the directory in VARVE_TEST_LOGS, and keeps the files only if the test fails.

import type { ChildProcess } from "node:child_process";
import { subscribe } from "node:diagnostics_channel";
import { appendFileSync, linkSync, mkdirSync } from "node:fs";
import { basename, join, relative } from "node:path";
import type { Readable } from "node:stream";

/** Standard output often carries a test's records, so only its start is kept. Servers log to standard error. */
const bytesMax = { stdout: 256 * 1024, stderr: 16 * 1024 * 1024 };

/** The directory for the logs of a test file, or of a whole program. Undefined if no logs are recorded. */
export function logDirectoryOf(testFile = ""): string | undefined {
  const logs = process.env.VARVE_TEST_LOGS;
  if (!logs) return undefined;
  return testFile === "" ? logs : join(logs, relative(process.cwd(), testFile).replaceAll(/[\\/]/g, "-"));
}

/**
 * Writes one file for each child process that starts from now on, numbered in order.
 * @param currentTest names the running test, for the head of each file.
 */
export function recordChildLogs(testFile?: string, currentTest: () => string | undefined = () => undefined): void {
  const directory = logDirectoryOf(testFile);
  if (directory === undefined) return;
  mkdirSync(directory, { recursive: true });
  let count = 0;
  subscribe("child_process", (message) => {
    const child = (message as { readonly process: ChildProcess }).process;
    child.once("spawn", () => {
      const name = `${String(++count).padStart(3, "0")}-${basename(child.spawnfile)}-${child.pid}`;
      record(child, join(directory, name), currentTest());
    });
  });
}

function record(child: ChildProcess, pathPrefix: string, testName = "(none)"): void {
  const write = (data: string | Uint8Array) => ignoringMissing(() => appendFileSync(`${pathPrefix}.log`, data));
  const note = (text: string) => write(`# ${new Date().toISOString()} ${text}\n`);
  note(`test: ${testName}`);
  note(`command: ${child.spawnargs.join(" ")}`);
  for (const name of ["stdout", "stderr"] as const) {
    let bytesLeft = bytesMax[name];
    onChunk(child[name], (chunk) => {
      if (bytesLeft <= 0) return;
      write(chunk.subarray(0, bytesLeft));
      bytesLeft -= chunk.length;
      if (bytesLeft <= 0) note(`the rest of ${name} is left out`);
    });
  }
  child.prependOnceListener("close", (code, signal) => note(`ended with ${signal ?? code}`));
  child.once("exit", () => linkSupervisorLog(child.spawnargs, `${pathPrefix}-up.log`));
}

/** Observes what arrives in a stream. A `data` listener would drain a pipe that the test leaves unread on purpose. */
function onChunk(stream: Readable | null, observe: (chunk: Uint8Array) => void): void {
  if (stream === null) return;
  const push = stream.push.bind(stream);
  stream.push = (chunk, encoding) => {
    if (chunk instanceof Uint8Array) observe(chunk);
    return push(chunk, encoding);
  };
}

/** `varve up --detach` logs to a file in its data directory. A hard link outlives the test's clean-up. */
function linkSupervisorLog(args: readonly string[], path: string): void {
  if (!args.includes("--detach") || !args.includes("--data-dir")) return;
  ignoringMissing(() => linkSync(join(args[args.indexOf("--data-dir") + 1]!, "up.log"), path));
}

/** A supervisor that failed early has no log, and a leaked process may write after its test's logs are removed. */
function ignoringMissing(act: () => void): void {
  try {
    act();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
  }
}
