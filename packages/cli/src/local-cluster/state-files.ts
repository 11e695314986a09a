// What a cluster on one machine keeps beside the data of its nodes: `cluster.json`, what it is, for as long as its data; `processes.json`, who
// runs it, for as long as that.

import { closeSync, existsSync, fsyncSync, openSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { NodeId } from "@varve/model";
import { CommandError } from "../failure.ts";
import type { LocalLayout } from "./layout.ts";

const layoutFile = "cluster.json";
const processesFile = "processes.json";
/** Exists from the creation of a cluster until one of its nodes has served. */
const newClusterFile = "new-cluster";
/** Of `cluster.json`. */
const version = 1;

export interface Processes {
  readonly supervisor: number;
  readonly nodes: readonly { readonly nodeId: NodeId; readonly pid: number }[];
}

/** Undefined where no cluster is. @throws {CommandError} when the file says something that this version does not understand. */
export function readLayout(folder: string): LocalLayout | undefined {
  const path = join(folder, layoutFile);
  const text = readIfThere(path);
  if (text === undefined) return undefined;
  const layout = parsed(text) as (LocalLayout & { readonly version?: unknown }) | undefined;
  if (layout?.version === version && typeof layout.clusterId === "string" && Array.isArray(layout.nodes))
    return { clusterId: layout.clusterId, nodes: layout.nodes };
  throw new CommandError(
    "failed",
    `${path} is not what this version of varve writes; the data beside it is whole: put the file back, or run the version that made it`,
  );
}

/** On the disk when it returns: nodes refuse to start as part of another cluster, so their cluster's id must outlive a power cut. */
export function writeLayout(folder: string, layout: LocalLayout): void {
  const path = join(folder, layoutFile);
  writeFileSync(`${path}.new`, `${JSON.stringify({ version, ...layout }, undefined, 2)}\n`, { flush: true });
  renameSync(`${path}.new`, path);
  // Windows rejects fsync on a directory with EPERM.
  if (process.platform === "win32") return;
  const descriptor = openSync(folder, "r");
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** What was written last; only where the folder's lock is held does it say who runs. */
export function readProcesses(folder: string): Processes | undefined {
  const text = readIfThere(join(folder, processesFile));
  return text === undefined ? undefined : (parsed(text) as Processes | undefined);
}

export function writeProcesses(folder: string, processes: Processes): void {
  const path = join(folder, processesFile);
  writeFileSync(`${path}.new`, JSON.stringify(processes));
  renameSync(`${path}.new`, path);
}

export function removeProcesses(folder: string): void {
  rmSync(join(folder, processesFile), { force: true });
}

export function isNewCluster(folder: string): boolean {
  return existsSync(join(folder, newClusterFile));
}

export function markNewCluster(folder: string): void {
  writeFileSync(join(folder, newClusterFile), "");
}

export function unmarkNewCluster(folder: string): void {
  rmSync(join(folder, newClusterFile), { force: true });
}

export function removeLayout(folder: string): void {
  unmarkNewCluster(folder);
  rmSync(join(folder, layoutFile), { force: true });
}

function readIfThere(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
