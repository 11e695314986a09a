// `varve up --detach`: reruns the command as a detached supervisor that logs to a file.

import { spawn } from "node:child_process";
import { closeSync, fstatSync, mkdirSync, openSync, readFileSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { claimDirectory, interruptSupervisor } from "@varve/local-cluster";
import { retryWhileHeld } from "@varve/runtime/node";
import { CommandError } from "../../failures/failure.ts";
import type { ClusterReport } from "./report.ts";

export const logFile = "up.log";
/** The size at which a detached cluster's log file is emptied. */
const logBytesMax = 67_108_864;
const pollIntervalMs = 50;
/**
 * How often a slow start of the local cluster is reported. The start is never aborted, since it may be a long
 * recovery or a wait for disk space.
 */
const progressIntervalMs = 20_000;
const tailLines = 20;

/**
 * Starts a local cluster in a detached process. Resolves when the cluster is up. On abort, rejects once the
 * supervisor has exited.
 * @throws {CommandError} with the end of the log if startup fails.
 */
export async function startInBackground(
  directory: string,
  say: (line: string) => void,
  signal: AbortSignal,
): Promise<ClusterReport> {
  mkdirSync(directory, { recursive: true });
  // Fail before truncating the log of a running cluster.
  await (await claimDirectory(directory)).release();
  const path = join(directory, logFile);
  const log = await retryWhileHeld(async () => openSync(path, "a", 0o600));
  // Truncate in place, since a concurrent start may have the same file open, and by path, since
  // Windows cannot truncate through a descriptor that appends.
  truncateSync(path);
  const words = process.argv.slice(2).filter((word) => word !== "--detach");
  const environment = { ...process.env };
  delete environment.VARVE_UP_DETACH;
  // The report goes to the log, because a pipe would break when this process exits.
  const child = spawn(process.execPath, [...process.execArgv, process.argv[1]!, ...words, "--format", "json"], {
    stdio: ["ignore", log, log],
    detached: true,
    windowsHide: true,
    env: environment,
  });
  closeSync(log);
  child.unref();
  say(`varve: starting; its log is ${path}`);
  const end = () => interruptSupervisor(directory, child);
  if (signal.aborted) end();
  signal.addEventListener("abort", end, { once: true });
  let progressAtMs = performance.now() + progressIntervalMs;
  try {
    for (;;) {
      const hasExited = child.pid === undefined || child.exitCode !== null || child.signalCode !== null;
      const text = readFileSync(path, "utf8");
      const report = /^\{"clusterId".*$/m.exec(text)?.[0];
      if (hasExited) throw signal.aborted ? signal.reason : startFailure(text, path);
      if (report !== undefined && !signal.aborted) return JSON.parse(report) as ClusterReport;
      if (performance.now() >= progressAtMs) {
        progressAtMs += progressIntervalMs;
        say(["varve: still starting; Ctrl-C stops it", ...tail(text).slice(-3)].join("\n"));
      }
      await new Promise((resolve) => setTimeout(resolve, pollIntervalMs));
    }
  } finally {
    signal.removeEventListener("abort", end);
  }
}

/** Picks the last distinct lines of a local cluster's log output, without stack frames. */
function tail(log: string): string[] {
  return [...new Set(log.split("\n").filter((line) => !/^(?:n\d+ +│)?(?:\s+at .*|\s*)$/.test(line)))].slice(-tailLines);
}

/**
 * Builds the error for a failed detached start, from the supervisor's log: its own error, which `--format json`
 * makes the last line, and the output before it.
 */
function startFailure(log: string, path: string): CommandError {
  const lines = tail(log);
  let advice = "";
  try {
    const { error } = JSON.parse(lines.at(-1)!) as { error: { message: string; help?: string | null } };
    if (error.help) advice = `${error.help} `;
    lines.unshift(error.message);
    lines.pop();
  } catch {
    lines.unshift("the cluster's supervisor exited during startup");
  }
  return new CommandError("failed", lines.join("\n"), { help: `${advice}The whole log is in ${path}.` });
}

/** Wraps `say` to cap the size of the log file, if that is where standard error goes. */
export function withLogSizeLimit(directory: string, say: (line: string) => void): (line: string) => void {
  // A bigint stat does not disturb `require` on Node 20; see main.ts.
  const { ino } = fstatSync(2, { bigint: true });
  const path = join(directory, logFile);
  const log = statSync(path, { bigint: true, throwIfNoEntry: false });
  if (log === undefined || ino !== log.ino) return say;
  let written = 0;
  return (line) => {
    if (written > logBytesMax) {
      try {
        truncateSync(path);
      } catch {
        // A log that was removed, or that another program holds, must not stop the cluster.
      }
      written = 0;
    }
    written += line.length;
    say(line);
  };
}
