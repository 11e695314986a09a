// A directory for the clusters of a run, which neither it nor they outlive, also if the run is interrupted.

import type { ChildProcess } from "node:child_process";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";

export interface RunDirectory extends Disposable {
  readonly path: string;
}

/**
 * Its disposal, or the exit of this process, kills the child processes that were started meanwhile and deletes the
 * directory. Children are tracked from their creation, to include brokers that are still starting.
 */
export function createRunDirectory(parent: string): RunDirectory {
  const path = mkdtempSync(join(parent, "varve-bench-run-"));
  const children: ChildProcess[] = [];
  const track = (message: unknown) => void children.push((message as { process: ChildProcess }).process);
  function cleanUp(): void {
    process.off("exit", cleanUp);
    unsubscribe("child_process", track);
    for (const child of children) if (child.pid !== undefined) child.kill("SIGKILL");
    rmSync(path, { recursive: true, force: true, maxRetries: 5 });
  }
  subscribe("child_process", track);
  process.once("exit", cleanUp);
  return { path, [Symbol.dispose]: cleanUp };
}
