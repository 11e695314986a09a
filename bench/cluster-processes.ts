// Runs three combined broker and controller processes on free ports, as `varve up` does.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Varve } from "@varve/client";
import { LocalCluster, nodeFolder } from "@varve/local-cluster";
import type { Program } from "../scripts/program.mjs";
import { varveProgram } from "./broker-process.ts";
import type { ServerEndpoint } from "./load/protocol.ts";

const brokers = 3;
const stopMsMax = 60_000;
const startMsMax = 60_000;
const pollMs = 10;
const inSyncMsMax = 60_000;

export interface ClusterOptions {
  /** Parent of the new cluster directory; empty for the system's temporary directory. */
  readonly directory: string;
  /** An existing cluster directory to use instead. `end` keeps it. */
  readonly dataDirectory?: string;
  /** Environment variables for every node, such as `VARVE_LOG_LEVEL`. */
  readonly environment?: Readonly<Record<string, string>>;
  /** What the nodes run, instead of the current sources. */
  readonly program?: Program | undefined;
}

export interface ClusterProcesses extends Pick<LocalCluster, "bootstrap" | "layout" | "supervisor"> {
  /** `performance.now()` just before the first spawn. */
  readonly startedMs: number;
  readonly nodeDirectories: readonly string[];
  /** The current processes; pids change on restart. */
  readonly servers: readonly ServerEndpoint[];
  /** Resolves when every node serves. @throws when one stays down, or after a minute. */
  whenServing(): Promise<void>;
  /** Shuts the nodes down and deletes the directory, unless the caller supplied it. */
  end(): Promise<void>;
}

/** Starts a cluster; it may not serve yet when this returns. */
export async function startProcesses({
  directory,
  dataDirectory,
  environment = {},
  program = varveProgram(),
}: ClusterOptions): Promise<ClusterProcesses> {
  const clusterDirectory = dataDirectory ?? mkdtempSync(join(directory || tmpdir(), "varve-bench-cluster-"));
  const cluster = await LocalCluster.open({
    folder: clusterDirectory,
    brokers,
    areRolesApart: false,
    port: 0,
    program: {
      file: process.execPath,
      args: program.args,
      environment: {
        ...(process.env as Record<string, string>),
        ...program.environment,
        VARVE_LOG_LEVEL: "error",
        ...environment,
      },
    },
    isPretty: false,
    tell: (nodeId, event) => {
      if (event.kind === "line") process.stderr.write(`node ${nodeId}: ${event.text}\n`);
    },
    say: () => {},
  });
  const { supervisor, layout, bootstrap } = cluster;
  const killAll = () => {
    supervisor.killAll();
    if (dataDirectory === undefined) rmSync(clusterDirectory, { recursive: true, force: true });
  };
  process.once("exit", killAll);
  const startedMs = performance.now();
  supervisor.start();
  return {
    supervisor,
    layout,
    bootstrap,
    startedMs,
    nodeDirectories: layout.nodes.map(({ nodeId }) => nodeFolder(clusterDirectory, nodeId)),
    get servers() {
      return layout.nodes.map(({ nodeId, ports: { client, http } }) => ({
        address: `127.0.0.1:${client}`,
        pid: supervisor.pidOf(nodeId)!,
        httpAddress: `127.0.0.1:${http}`,
      }));
    },
    async whenServing() {
      const late = new AbortController();
      const timer = setTimeout(
        () => late.abort(new Error(`a cluster does not serve after ${startMsMax} ms`)),
        startMsMax,
      );
      await supervisor.whenServing(late.signal).finally(() => clearTimeout(timer));
    },
    async end() {
      await cluster.stop(stopMsMax);
      process.off("exit", killAll);
      if (dataDirectory === undefined) rmSync(clusterDirectory, { recursive: true, force: true });
    },
  };
}

/**
 * Starts a cluster and waits until every node serves.
 * @throws if one does not start.
 */
export async function startCluster(options: ClusterOptions): Promise<ClusterProcesses> {
  const cluster = await startProcesses(options);
  try {
    await cluster.whenServing();
    return cluster;
  } catch (error) {
    await cluster.end();
    throw error;
  }
}

/** Resolves when every replica of the topic is in sync. @throws after a minute. */
export async function whenInSync({ admin }: Varve, topic: string): Promise<void> {
  const deadlineMs = performance.now() + inSyncMsMax;
  for (;;) {
    const { partitions } = await admin.describeTopic(topic);
    if (partitions.every(({ replicas, inSyncReplicas }) => inSyncReplicas.length === replicas.length)) return;
    if (performance.now() > deadlineMs) throw new Error(`${topic} is not in sync after ${inSyncMsMax} ms`);
    await delay(pollMs);
  }
}
