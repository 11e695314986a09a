// Runs one load against newly started brokers on a warm data directory.

import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { callerWhenListening, spawnBroker } from "../broker-process.ts";
import { startCluster } from "../cluster-processes.ts";
import { discardWarmDirectories, warmBrokerDirectory, warmClusterDirectory } from "../warm-directories.ts";
import { type LoadJob, type LoadLogin, type LoadResult, loginVariable, type ServerEndpoint } from "./protocol.ts";

/** A job without its servers. */
export type Load = LoadJob extends infer Job ? (Job extends LoadJob ? Omit<Job, "servers"> : never) : never;

/** The default of five minutes would never apply retention during a load. */
const retentionCheckMs = "100";
export const retentionFlags: readonly string[] = ["--log-retention-check-interval-ms", retentionCheckMs];
/** Time allowed for starting the processes and filling a log. */
const overheadMsMax = 60_000;

/**
 * @param directory the parent of the data directory.
 * @throws if the load fails or times out.
 */
export async function runLoad(load: Load, directory: string): Promise<LoadResult> {
  const broker = await spawnBroker({
    directory,
    dataDirectory: await warmBrokerDirectory(directory),
    flags: retentionFlags,
  });
  try {
    const result = await runLoadOn([broker], load);
    await deleteTopic(broker.address, load.topic);
    return result;
  } catch (error) {
    discardWarmDirectories(directory);
    throw error;
  } finally {
    await broker.end("SIGTERM");
  }
}

/** Like `runLoad`, against three broker processes. */
export async function runClusterLoad(load: Load, directory: string): Promise<LoadResult> {
  const environment = { VARVE_LOG_RETENTION_CHECK_INTERVAL_MS: retentionCheckMs };
  const cluster = await startCluster({ directory, dataDirectory: await warmClusterDirectory(directory), environment });
  try {
    const result = await runLoadOn(cluster.servers, load);
    await deleteTopic(cluster.servers[0]!.address, load.topic);
    return result;
  } catch (error) {
    discardWarmDirectories(directory);
    throw error;
  } finally {
    await cluster.end();
  }
}

async function deleteTopic(address: string, name: string): Promise<void> {
  const caller = await callerWhenListening(address);
  await caller.admin.deleteTopics([{ name }], new AbortController().signal);
  await caller.close();
}

/** @param servers one, or all brokers of a cluster. */
export async function runLoadOn(
  servers: readonly ServerEndpoint[],
  load: Load,
  login?: LoadLogin,
): Promise<LoadResult> {
  const job: LoadJob = {
    ...load,
    servers: servers.map(({ address, pid, httpAddress }) => ({ address, pid, httpAddress })),
  };
  const program = [join(import.meta.dirname, "load-process.ts"), JSON.stringify(job)];
  const { stdout } = await promisify(execFile)(process.execPath, program, {
    env: { ...process.env, [loginVariable]: JSON.stringify(login ?? null) },
    timeout: (load.seconds + load.warmupSeconds) * 1_000 + overheadMsMax,
  });
  return JSON.parse(stdout) as LoadResult;
}
