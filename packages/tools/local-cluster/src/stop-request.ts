// Asks a cluster's supervisor to stop without a signal, through a file in the cluster's directory.
// The file names the supervisor's pid, and the supervisor acknowledges it by removing it. Unlike a
// signal, it works on Windows and cannot reach an unrelated process.

import type { ChildProcess } from "node:child_process";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { retryWhileHeld } from "@varve/runtime/node";

/**
 * How often the supervisor looks for a stop request file. It polls, because network and virtual file systems
 * deliver no change events.
 */
const pollIntervalMs = 200;

const pathIn = (directory: string) => join(directory, "stop-request");

export function writeStopRequest(directory: string, pid: number): Promise<void> {
  return retryWhileHeld(async () => writeFileSync(pathIn(directory), `${pid}\n`));
}

export function isStopRequestPending(directory: string): boolean {
  return existsSync(pathIn(directory));
}

export function removeStopRequest(directory: string): Promise<void> {
  return retryWhileHeld(async () => rmSync(pathIn(directory), { force: true }));
}

/** Watches a local cluster's directory for a request that this supervisor process stop, until `close`. */
export class StopRequestWatcher {
  readonly #requested = new AbortController();
  readonly #timer: NodeJS.Timeout;

  constructor(directory: string) {
    this.#timer = setInterval(() => this.#poll(pathIn(directory)), pollIntervalMs).unref();
  }

  /** Aborts at the first stop request. */
  get signal(): AbortSignal {
    return this.#requested.signal;
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #poll(path: string): void {
    try {
      if (!existsSync(path) || readFileSync(path, "utf8") !== `${process.pid}\n`) return;
      this.#requested.abort(new Error("interrupted by `varve down`"));
      rmSync(path);
    } catch {
      // The request was withdrawn, or another program holds the file until a later poll.
    }
  }
}

/** Asks a supervisor that this process has spawned without an IPC channel to stop, even if it is still starting. */
export function interruptSupervisor(directory: string, child: ChildProcess): void {
  const { pid } = child;
  if (process.platform !== "win32" || pid === undefined) {
    child.kill("SIGTERM");
    return;
  }
  // A starting supervisor discards earlier requests, so the request is repeated.
  const request = () => void writeStopRequest(directory, pid).catch(() => child.kill());
  const timer = setInterval(request, pollIntervalMs).unref();
  child.once("exit", () => clearInterval(timer));
}
