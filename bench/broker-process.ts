// Runs a broker as a child process on free ports.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { PartitionId } from "@varve/model";
import type { MessageNetwork } from "@varve/runtime";
import { nodeClock, nodeEntropy, nodeHashing } from "@varve/runtime/node";
import { type GrpcCaller, grpcCaller, loadGrpcNetwork, secureNetwork } from "@varve/transport-grpc";
import { freshProgramOf, type Program } from "../scripts/program.mjs";
import { freePort } from "../test/peers/free-port.ts";
import { cpuSeconds, ticksPerSecond } from "./load/proc.ts";
import type { LoadLogin } from "./load/protocol.ts";

export interface BrokerOptions {
  /** Parent of the new data directory; empty for the system's temporary directory. */
  readonly directory: string;
  /** An existing data directory to use instead. `remove` keeps it. */
  readonly dataDirectory?: string;
  /** Extra `varve server` flags. */
  readonly flags?: readonly string[];
  readonly nodeFlags?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
}

export interface BrokerProcess {
  readonly pid: number;
  readonly address: string;
  readonly httpAddress: string;
  readonly dataDirectory: string;
  /** `performance.now()` just before the spawn. */
  readonly spawnedMs: number;
  /** Resolves when the process is gone. SIGTERM drains, SIGKILL is a crash. */
  end(signal: "SIGTERM" | "SIGKILL"): Promise<void>;
  /** Kills the broker and deletes its data directory, unless the caller supplied it. */
  remove(): Promise<void>;
}

const repository = join(import.meta.dirname, "..");
const startMsMax = 60_000;
const pollMs = 2;

let program: Program | undefined;

/** The bundle and environment of `npm run varve`. Cached, so that a run measures one build. */
export function varveProgram(): Program {
  program ??= freshProgramOf(repository, "varve");
  return program;
}

/** Starts a broker; it may not serve yet when this returns. */
export async function spawnBroker(options: BrokerOptions): Promise<BrokerProcess> {
  const dataDirectory = options.dataDirectory ?? mkdtempSync(join(options.directory || tmpdir(), "varve-bench-"));
  const [port, httpPort] = await Promise.all([freePort(), freePort()]);
  const address = `127.0.0.1:${port}`;
  const httpAddress = `127.0.0.1:${httpPort}`;
  const { args, environment } = varveProgram();
  const flags = [
    "--data-dir",
    dataDirectory,
    "--listener",
    address,
    "--http-listener",
    httpAddress,
    "--log-level",
    "warn",
  ];
  const spawnedMs = performance.now();
  const argv = [...(options.nodeFlags ?? []), ...args, "server", ...flags, ...(options.flags ?? [])];
  const child: ChildProcess = spawn(process.execPath, argv, {
    stdio: ["ignore", "ignore", "inherit"],
    env: { ...process.env, ...environment, ...options.environment },
  });
  const exit = once(child, "exit");
  const kill = () => child.kill("SIGKILL");
  process.once("exit", kill);
  const end = async (signal: "SIGTERM" | "SIGKILL") => {
    child.kill(signal);
    await exit;
    process.off("exit", kill);
  };
  const remove = async () => {
    await end("SIGKILL");
    if (options.dataDirectory === undefined) rmSync(dataDirectory, { recursive: true, force: true });
  };
  return { pid: child.pid as number, address, httpAddress, dataDirectory, spawnedMs, end, remove };
}

/**
 * Retries while a broker is starting.
 * @throws the last error after `startMsMax`.
 */
export async function retry<T>(call: () => Promise<T>): Promise<T> {
  const deadlineMs = performance.now() + startMsMax;
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (performance.now() > deadlineMs) throw error;
      await delay(pollMs);
    }
  }
}

const settleStepMs = 200;
const settleMsMax = 10_000;
/** A process is idle if it uses at most this many 10 ms CPU ticks per step. */
const settledTicks = 1;

/** Waits for background work to finish, such as a new broker's journal preallocation. */
export async function settled(pid: number): Promise<void> {
  const deadlineMs = performance.now() + settleMsMax;
  for (let before = cpuSeconds(pid); performance.now() < deadlineMs;) {
    await delay(settleStepMs);
    const now = cpuSeconds(pid);
    if (Math.round((now - before) * ticksPerSecond) <= settledTicks) return;
    before = now;
  }
}

/** Waits until the broker accepts connections. Close the result after use. */
export async function callerWhenListening(address: string, login?: LoadLogin): Promise<GrpcCaller> {
  const [host, port] = address.split(":");
  const network = await loadGrpcNetwork();
  await retry(() => probe(host!, Number(port)));
  return grpcCaller({
    network: login === undefined ? network : loggedIn(network, login),
    address,
    clock: nodeClock,
    isData: true,
  });
}

function loggedIn(network: MessageNetwork, { ca, username, password }: LoadLogin): MessageNetwork {
  const material = { ca };
  const credentials = { mechanism: "SCRAM-SHA-256", username, password } as const;
  const login = { clock: nodeClock, entropy: nodeEntropy(), hashing: nodeHashing, credentials: () => credentials };
  const tls = ca === undefined ? undefined : { material: () => material };
  return secureNetwork(network, { clock: nodeClock, tls, login });
}

async function probe(host: string, port: number): Promise<void> {
  const { connect } = await import("node:net");
  const socket = connect({ host, port });
  try {
    await once(socket, "connect");
  } finally {
    socket.destroy();
  }
}

/** Retried while there are fewer brokers than replicas. @returns the topic's partitions in order. */
export async function createTopic(
  caller: GrpcCaller,
  name: string,
  partitionCount: number,
  config: Readonly<Record<string, string>>,
  replicationFactor = 1,
): Promise<readonly PartitionId[]> {
  const topic = { name, partitionCount, replicationFactor, config: new Map(Object.entries(config)) };
  const outcome = await retry(async () => {
    const [response] = await caller.admin.createTopics([topic], false, new AbortController().signal);
    if (response?.kind === "failed" && response.failure.code === "INVALID_REPLICATION_FACTOR")
      throw new Error(response.failure.message);
    return response;
  });
  if (outcome?.kind !== "ok") throw new Error(`topic ${name}: ${outcome?.failure.message ?? "no response"}`);
  const { topicId } = outcome.value;
  return Array.from({ length: partitionCount }, (_, partition) => ({ topicId, partition }));
}
