// A local cluster's state files: `cluster.json` holds its layout, and `processes.json` its pids
// while it runs.

import { existsSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type NodeId, tryParseJson } from "@varve/model";
import { syncDirectorySync } from "@varve/runtime/node";
import { LocalClusterError } from "./error.ts";
import type { LocalLayout } from "./layout.ts";

const layoutFile = "cluster.json";
const processesFile = "processes.json";
/** The name of a marker file that exists from a local cluster's creation until one of its nodes has served. */
const newClusterFile = "new-cluster";
/**
 * The format version of `cluster.json`: 2 for a secure cluster. A release without security rejects 2, and so
 * cannot start that cluster unprotected.
 */
const versionOf = ({ isSecure }: LocalLayout) => (isSecure ? 2 : 1);

export interface Processes {
  readonly supervisor: number;
  /**
   * Whether the supervisor obeys a stop request file. Absent for one of an older release, which stops only on a
   * signal.
   */
  readonly watchesStopRequests?: true;
  readonly nodes: readonly { readonly nodeId: NodeId; readonly pid: number }[];
}

/**
 * Reads a local cluster's layout, or returns undefined if there is no cluster.
 * @throws {LocalClusterError} if the format is unknown.
 */
export function readLayout(directory: string): LocalLayout | undefined {
  const path = join(directory, layoutFile);
  const text = readIfExists(path);
  if (text === undefined) return undefined;
  const layout = tryParseJson(text) as (LocalLayout & { readonly version?: unknown }) | undefined;
  if (
    layout &&
    layout.version === versionOf(layout) &&
    typeof layout.clusterId === "string" &&
    Array.isArray(layout.nodes)
  )
    return {
      clusterId: layout.clusterId,
      kafkaPort: layout.kafkaPort,
      gatewayPort: layout.gatewayPort,
      protocolPorts: layout.protocolPorts,
      routes: layout.routes,
      ...(layout.isSecure && { isSecure: true }),
      ...(layout.isTiered && { isTiered: true }),
      nodes: layout.nodes,
    };
  throw new LocalClusterError(
    "failed",
    `${path} is corrupt or from another version of varve. The nodes' data is untouched: restore the file, or run the version that wrote it`,
  );
}

/**
 * Writes a local cluster's layout durably. Nodes reject a different cluster id, so the id must survive a power
 * failure.
 */
export function writeLayout(directory: string, layout: LocalLayout): void {
  const path = join(directory, layoutFile);
  writeFileSync(`${path}.new`, `${JSON.stringify({ version: versionOf(layout), ...layout }, undefined, 2)}\n`, {
    flush: true,
  });
  renameSync(`${path}.new`, path);
  syncDirectorySync(directory);
}

/** Reads the recorded pids of a local cluster's supervisor and nodes. They are stale unless the directory is locked. */
export function readProcesses(directory: string): Processes | undefined {
  const text = readIfExists(join(directory, processesFile));
  return text === undefined ? undefined : (tryParseJson(text) as Processes | undefined);
}

/** The Unix time at which a local cluster's process ids were written to its directory; 0 if there are none. */
export function processesWrittenAtMs(directory: string): number {
  return statSync(join(directory, processesFile), { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

/** Records this process as the supervisor of `nodes`. */
export function writeProcesses(directory: string, nodes: Processes["nodes"]): void {
  const processes: Processes = { supervisor: process.pid, watchesStopRequests: true, nodes };
  const path = join(directory, processesFile);
  writeFileSync(`${path}.new`, JSON.stringify(processes));
  renameSync(`${path}.new`, path);
}

export function removeProcesses(directory: string): void {
  rmSync(join(directory, processesFile), { force: true });
}

export function isNewCluster(directory: string): boolean {
  return existsSync(join(directory, newClusterFile));
}

export function markNewCluster(directory: string): void {
  writeFileSync(join(directory, newClusterFile), "");
}

export function unmarkNewCluster(directory: string): void {
  rmSync(join(directory, newClusterFile), { force: true });
}

export function removeLayout(directory: string): void {
  unmarkNewCluster(directory);
  rmSync(join(directory, layoutFile), { force: true });
}

function readIfExists(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}
