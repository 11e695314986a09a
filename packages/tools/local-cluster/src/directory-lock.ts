// Locks the directories of a local cluster, and stops orphaned nodes. This is the lock that a
// server takes on its data directory; the kernel releases it when its holder exits.

import { existsSync } from "node:fs";
import { DiskError, type DiskLock } from "@varve/runtime";
import { lockHolder, nodeDisk } from "@varve/runtime/node";
import { LocalClusterError } from "./error.ts";
import type { LocalLayout } from "./layout.ts";
import { nodeFolder } from "./layout.ts";
import { holdsLock } from "./process-identity.ts";
import { readProcesses } from "./state-files.ts";

const pollIntervalMs = 50;
/** How long a node whose supervisor has died may take to shut down on its own, before it is killed. */
const orphanWaitMsMax = 20_000;

const permissionAdvice =
  "Run it as the user who started the cluster there (with sudo after `sudo varve up`); --data-dir names another directory.";

/**
 * Locks a directory, or returns undefined if it is already locked.
 * @throws {LocalClusterError} if the directory is not writable.
 */
export async function tryLockDirectory(directory: string): Promise<DiskLock | undefined> {
  try {
    return await nodeDisk(directory).lock();
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    if (error.kind === "locked") return undefined;
    const { cause } = error;
    throw new LocalClusterError(
      "denied",
      `${directory} cannot be used: ${cause instanceof Error ? cause.message : error.message}`,
      {
        cause,
        help: permissionAdvice,
      },
    );
  }
}

/**
 * Locks a local cluster's directory for a new supervisor.
 * @throws {LocalClusterError} naming the current holder.
 */
export async function claimDirectory(directory: string): Promise<DiskLock> {
  const lock = await tryLockDirectory(directory);
  if (lock !== undefined) return lock;
  const pid = readProcesses(directory)?.supervisor;
  const reason = (await mayBeHolder(directory, pid))
    ? `the cluster in it is up (process ${pid})`
    : "another process uses it";
  throw new LocalClusterError(
    "failed",
    `${directory} cannot be used: ${reason}; \`varve down\` stops a cluster, --data-dir names another directory`,
  );
}

/** Waits for a directory's lock, and takes it. Returns undefined after `waitMs`. */
export async function lockWhenFree(directory: string, waitMs: number): Promise<DiskLock | undefined> {
  const deadlineMs = performance.now() + waitMs;
  for (;;) {
    const lock = await tryLockDirectory(directory);
    if (lock !== undefined || performance.now() >= deadlineMs) return lock;
    await new Promise((resolve) => setTimeout(resolve, pollIntervalMs));
  }
}

/**
 * Stops the node processes left over from an earlier run of a local cluster, and resolves when no process uses any
 * node's directory. The caller must hold the cluster's lock, so that any running node is an orphan.
 * @throws {LocalClusterError} if a process cannot be stopped.
 */
export async function stopOrphans(
  directory: string,
  { nodes }: LocalLayout,
  say: (line: string) => void,
): Promise<void> {
  const pids = new Map(readProcesses(directory)?.nodes.map(({ nodeId, pid }) => [nodeId, pid]));
  for (const { nodeId } of nodes) {
    const data = nodeFolder(directory, nodeId);
    if (!existsSync(data)) continue;
    const free = await tryLockDirectory(data);
    if (free !== undefined) {
      await free.release();
      continue;
    }
    say(`varve: waiting for node ${nodeId} of the previous run to stop`);
    const pid = pids.get(nodeId);
    // A suspended node notices its supervisor's exit only after it resumes.
    await signalHolder(data, pid, "SIGCONT");
    let lock = await lockWhenFree(data, orphanWaitMsMax);
    if (lock === undefined && (await signalHolder(data, pid, "SIGKILL")))
      lock = await lockWhenFree(data, orphanWaitMsMax);
    if (lock === undefined)
      throw new LocalClusterError("failed", `${data} is still in use by another process; stop it first`);
    await lock.release();
  }
}

/**
 * Signals `pid` only if that process holds the lock of `directory`: a pid read from a file may have been reused.
 * @returns whether the signal was sent.
 * @throws {LocalClusterError} if permission is denied.
 */
export async function signalHolder(
  directory: string,
  pid: number | undefined,
  signal: NodeJS.Signals,
): Promise<boolean> {
  return pid !== undefined && (await holdsLock(directory, pid)) && signalProcess(directory, pid, signal);
}

/**
 * Signals a process that the caller has identified as the user of `directory`.
 * @returns false if it has exited.
 * @throws {LocalClusterError} if permission is denied.
 */
export function signalProcess(directory: string, pid: number, signal: NodeJS.Signals): boolean {
  try {
    process.kill(pid, signal);
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ESRCH") return false;
    if (code === "EPERM")
      throw new LocalClusterError("denied", `${directory} is in use by process ${pid} of another user`, {
        help: permissionAdvice,
      });
    throw error;
  }
}

/** Whether `pid` may hold the directory's lock. True for any pid if the operating system does not reveal the holder. */
async function mayBeHolder(directory: string, pid: number | undefined): Promise<boolean> {
  const holder = await lockHolder(directory);
  return pid !== undefined && (holder === pid || holder === "hidden");
}
