// Counts the system calls of running processes with strace.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createReadStream, readlinkSync, rmSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";

/** The number of calls by name. A read or a write also names what it was for, as in "write socket". */
export type SystemCalls = Readonly<Record<string, number>>;

const transfers = new Set(["read", "write", "writev", "sendfile"]);

/**
 * Counts the calls that all threads of the processes make while `work` runs.
 * @param directory holds the traces meanwhile.
 */
export async function countSystemCalls(
  directory: string,
  pids: readonly number[],
  work: () => Promise<unknown>,
): Promise<SystemCalls> {
  const traceOf = (pid: number) => join(directory, `varve-trace-${pid}`);
  await using tracers = new AsyncDisposableStack();
  for (const pid of pids) tracers.defer(await startTracing(pid, traceOf(pid)));
  await work();
  await tracers.disposeAsync();
  const calls: Record<string, number> = {};
  for (const pid of pids) {
    for await (const line of createInterface(createReadStream(traceOf(pid)))) {
      const [, name, argument] = /^\d+ +(\w+)\((\w*)/.exec(line) ?? [];
      if (name === undefined) continue;
      const key = transfers.has(name) ? `${name} ${kindOf(pid, Number(argument))}` : name;
      calls[key] = (calls[key] ?? 0) + 1;
    }
    rmSync(traceOf(pid));
  }
  return calls;
}

/** Resolves once the process is traced, with a function that ends the tracing. */
async function startTracing(pid: number, path: string): Promise<() => Promise<void>> {
  const tracer = spawn("strace", ["-f", "-e", "raw=all", "-o", path, "-p", String(pid)], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  const exit = once(tracer, "exit");
  const [message] = await Promise.race([once(tracer.stderr, "data"), exit]);
  if (!String(message).includes("attached")) throw new Error(`strace cannot trace process ${pid}: ${message}`);
  tracer.stderr.resume();
  return async () => {
    tracer.kill("SIGINT");
    await exit;
  };
}

function kindOf(pid: number, descriptor: number): string {
  try {
    return /socket|eventfd|pipe/.exec(readlinkSync(`/proc/${pid}/fd/${descriptor}`))?.[0] ?? "file";
  } catch {
    // The descriptor has been closed since. Sockets stay open during a count.
    return "file";
  }
}
