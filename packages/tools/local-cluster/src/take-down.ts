// Stops a local cluster that another process supervises.

import { existsSync } from "node:fs";
import type { DiskLock } from "@varve/runtime";
import { lockHolder, retryWhileHeld } from "@varve/runtime/node";
import { lockWhenFree, signalHolder, signalProcess, stopOrphans, tryLockDirectory } from "./directory-lock.ts";
import { LocalClusterError } from "./error.ts";
import type { LocalLayout } from "./layout.ts";
import { hasRunOnWindowsSince } from "./process-identity.ts";
import { processesWrittenAtMs, readLayout, readProcesses, removeProcesses } from "./state-files.ts";
import { isStopRequestPending, removeStopRequest, writeStopRequest } from "./stop-request.ts";

/**
 * How long `varve down` waits for the supervisor to exit. It is longer than the supervisor waits before it kills
 * its nodes.
 */
const stopMsMax = 90_000;
/** How long a local cluster's supervisor has to acknowledge a stop request before it is assumed not to be running. */
const acknowledgeMsMax = 15_000;

export interface TakenDown {
  readonly layout: LocalLayout;
  readonly wasUp: boolean;
  /** The lock on the cluster's directory. The caller must release it. */
  readonly lock: DiskLock;
}

/**
 * Stops a local cluster that another process supervises.
 * @throws {LocalClusterError} if the cluster does not exist or does not stop.
 */
export async function takeDown(directory: string, say: (line: string) => void): Promise<TakenDown> {
  const layout = existsSync(directory) ? readLayout(directory) : undefined;
  if (layout === undefined)
    throw new LocalClusterError(
      "notFound",
      `there is no cluster in ${directory}; \`varve up\` creates one, --data-dir names another directory`,
    );
  const free = await tryLockDirectory(directory);
  const wasUp = free === undefined;
  const lock = free ?? (await stopSupervisor(directory));
  try {
    await stopOrphans(directory, layout, say);
    // A killed supervisor leaves this file behind.
    await retryWhileHeld(async () => removeProcesses(directory));
    return { layout, wasUp, lock };
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/** The command with which a user kills a process on this platform. */
export function killCommand(pid: number): string {
  return process.platform === "win32" ? `taskkill /F /PID ${pid}` : `kill -9 ${pid}`;
}

/** Stops the supervisor of a locked directory, and takes over its lock. */
async function stopSupervisor(directory: string): Promise<DiskLock> {
  // This is read before the pid, so that it cannot be the time of a later supervisor's record.
  const recordedAtMs = processesWrittenAtMs(directory);
  // A supervisor records its pid as soon as it has the lock.
  const processes = readProcesses(directory);
  if (processes === undefined) return lockOrFail(directory);
  const pid = processes.supervisor;
  // Signals come first, because they also work on a full disk.
  if (await signalHolder(directory, pid, "SIGTERM")) return lockOnceStopped(directory, pid);
  if ((await lockHolder(directory)) !== "hidden") return lockOrFail(directory);
  if (processes.watchesStopRequests) return stopByRequest(directory, pid);
  // On Windows, an older release's supervisor can only be killed. Its nodes then shut down gracefully.
  const isKilled = (await hasRunOnWindowsSince(pid, recordedAtMs)) && signalProcess(directory, pid, "SIGKILL");
  return isKilled ? lockOnceStopped(directory, pid) : lockOrFail(directory, pid);
}

async function stopByRequest(directory: string, pid: number): Promise<DiskLock> {
  try {
    await writeStopRequest(directory, pid);
    const lock = await lockWhenFree(directory, acknowledgeMsMax);
    return lock ?? (await (isStopRequestPending(directory) ? lockOrFail : lockOnceStopped)(directory, pid));
  } finally {
    await removeStopRequest(directory);
  }
}

/** Takes a local cluster's directory lock once its supervisor, which has been told to stop, releases it. */
async function lockOnceStopped(directory: string, pid: number): Promise<DiskLock> {
  const lock = await lockWhenFree(directory, stopMsMax);
  if (lock !== undefined) return lock;
  throw stillUp(directory, `process ${pid} did not stop; run \`${killCommand(pid)}\`, and its nodes will shut down`);
}

/**
 * Takes a directory's lock if its unidentified holder has exited meanwhile, and otherwise throws.
 * @param recordedPid a pid from the cluster's files, which may be that holder's.
 */
async function lockOrFail(directory: string, recordedPid?: number): Promise<DiskLock> {
  const lock = await tryLockDirectory(directory);
  if (lock !== undefined) return lock;
  const advice =
    recordedPid === undefined ? "" : `; if process ${recordedPid} is \`varve up\`, run \`${killCommand(recordedPid)}\``;
  throw stillUp(directory, `another process uses it${advice}`);
}

function stillUp(directory: string, reason: string): LocalClusterError {
  return new LocalClusterError("failed", `the cluster in ${directory} is still up: ${reason}`);
}
