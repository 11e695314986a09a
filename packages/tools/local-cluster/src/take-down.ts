// Stops a local cluster that another process supervises.

import { existsSync } from "node:fs";
import type { DiskLock } from "@varve/runtime";
import { lockWhenFree, signalHolder, stopOrphans, tryLockDirectory } from "./directory-lock.ts";
import { LocalClusterError } from "./error.ts";
import type { LocalLayout } from "./layout.ts";
import { readLayout, readProcesses, removeProcesses } from "./state-files.ts";

/** Longer than the supervisor waits before it kills its nodes. */
const stopMsMax = 90_000;

export interface TakenDown {
  readonly layout: LocalLayout;
  readonly wasUp: boolean;
  /** The lock on the cluster's directory. The caller must release it. */
  readonly lock: DiskLock;
}

/** @throws {LocalClusterError} if the cluster does not exist or does not stop. */
export async function takeDown(directory: string, say: (line: string) => void): Promise<TakenDown> {
  const layout = existsSync(directory) ? readLayout(directory) : undefined;
  if (layout === undefined)
    throw new LocalClusterError(
      "notFound",
      `there is no cluster in ${directory}; \`varve up\` creates one, --data-dir names another directory`,
    );
  let lock = await tryLockDirectory(directory);
  const wasUp = lock === undefined;
  if (lock === undefined) {
    // A supervisor records its pid as soon as it has the lock.
    const pid = readProcesses(directory)?.supervisor;
    const wasSignalled = await signalHolder(directory, pid, "SIGTERM");
    lock = await lockWhenFree(directory, wasSignalled ? stopMsMax : 0);
    if (lock === undefined) {
      const reason = wasSignalled
        ? `process ${pid} did not stop; run \`kill -9 ${pid}\`, and its nodes will shut down`
        : "another process uses it";
      throw new LocalClusterError("failed", `the cluster in ${directory} is still up: ${reason}`);
    }
  }
  try {
    await stopOrphans(directory, layout, say);
    // A killed supervisor leaves this file behind.
    removeProcesses(directory);
    return { layout, wasUp, lock };
  } catch (error) {
    await lock.release();
    throw error;
  }
}
