// Real nodes with a small heap, and the means to read their live memory and their budget.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { ProtocolName } from "@varve/model";
import { nodeClock, nodeEntropy, nodeHashing } from "@varve/runtime/node";
import { environmentName } from "@varve/server";
import { type GrpcCaller, grpcCaller, loadGrpcNetwork, secureNetwork } from "@varve/transport-grpc";
import { expect } from "vitest";
import { startProtocolCluster } from "../../../support/processes/protocol-cluster.ts";

export const mebibyte = 1_048_576;
export const signal = () => new AbortController().signal;
export const patiently = { timeout: 240_000, interval: 500 };

export type SmallCluster = Awaited<ReturnType<typeof startSmallCluster>>;

export const auth = { username: "admin", password: "a password for tests" };
const settings = {
  "access.control": "permissive",
  "super.users": "User:admin",
  "offsets.topic.num.partitions": "6",
  "transaction.state.log.num.partitions": "6",
  "share.coordinator.state.topic.num.partitions": "3",
  "catalog.topic.num.partitions": "3",
  // A busy machine must not look like a failed node.
  "broker.silence.timeout.ms": "0",
  "log.level": "error",
};

/** Each broker believes that its container has three times its heap. */
export async function startSmallCluster({
  nodes = 3,
  heapMebibytes = 256,
  areRolesApart = false,
  controllerMebibytes = 0,
  extraNodeFlags = [] as string[],
  protocols = [] as readonly ProtocolName[],
} = {}) {
  await using stack = new AsyncDisposableStack();
  const directory = mkdtempSync(join(tmpdir(), "varve-memory-"));
  stack.defer(() => rmSync(directory, { recursive: true }));
  const settingsFile = join(directory, "settings.env");
  writeFileSync(settingsFile, "");
  const passwordFile = join(directory, "password");
  writeFileSync(passwordFile, auth.password, { mode: 0o600 });
  const query = new URLSearchParams({
    directory,
    containerBytes: String(3 * heapMebibytes * mebibyte),
    controllerBytes: String(controllerMebibytes * mebibyte),
  });
  const nodeFlags = [
    `--max-old-space-size=${heapMebibytes}`,
    "--expose-gc",
    `--import=${new URL(`probe.ts?${query}`, import.meta.url)}`,
    `--env-file=${settingsFile}`,
    ...extraNodeFlags,
  ];
  const options = {
    nodes,
    settings: { ...settings, "super.user.password.file": passwordFile },
    nodeFlags,
    areRolesApart,
    hasKafka: true,
    hasHttp: true,
  };
  const cluster = stack.use(await startProtocolCluster({ ...options, enable: ["mqtt", ...protocols] }));
  const network = await loadGrpcNetwork();
  const callers = new Map<number, GrpcCaller>();
  stack.defer(async () => void (await Promise.all(Array.from(callers.values(), (caller) => caller.close()))));
  const portsOf = (nodeId: number) => cluster.layout.nodes.find((node) => node.nodeId === nodeId)!.ports;
  const { nodeIds } = cluster.supervisor;

  /** The sum of a metric's series. `name` may include the labels, as they are scraped. */
  async function metric(nodeId: number, name: string): Promise<number> {
    const text = await (await fetch(`http://127.0.0.1:${portsOf(nodeId).http}/metrics`)).text();
    const series = text.split("\n").filter((line) => line.startsWith(`${name} `) || line.startsWith(`${name}{`));
    return series.reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(" "))), 0);
  }

  /** Resolves with the first result, and fails at once if a node has crashed. */
  async function retry<Result>(call: () => Promise<Result>, isFinal = (_: Error) => false): Promise<Result> {
    const endMs = performance.now() + patiently.timeout;
    for (let attempt = 1; ; attempt++) {
      if (cluster.crashes.length > 0)
        throw new Error([`node ${cluster.crashes[0]} has crashed`, ...cluster.log.slice(-40)].join("\n"));
      try {
        return await call();
      } catch (error) {
        const isMistake = /^INVALID_(REQUEST|CONFIG)/.test((error as { code?: string }).code ?? "");
        if (isMistake || isFinal(error as Error) || performance.now() > endMs) throw error;
        if (attempt % 100 === 0) console.log(`still retrying after ${error}`);
        await delay(200);
      }
    }
  }

  const login = { clock: nodeClock, entropy: nodeEntropy(), hashing: nodeHashing };
  const credentials = () => ({ mechanism: "SCRAM-SHA-256", ...auth }) as const;
  const adminNetwork = secureNetwork(network, { clock: nodeClock, login: { ...login, credentials } });
  function caller(nodeId: number): GrpcCaller {
    const address = `127.0.0.1:${portsOf(nodeId).client}`;
    if (!callers.has(nodeId))
      callers.set(nodeId, grpcCaller({ network: adminNetwork, address, clock: nodeClock, isData: true }));
    return callers.get(nodeId)!;
  }
  const owned = stack.move();
  return {
    ...cluster,
    heapMebibytes,
    nodeIds,
    portsOf,
    metric,
    retry,
    /** Calls one node as the super user, without the SDK's routing, retries and costs. */
    caller,
    anyCaller: () => caller(nodeIds.find((nodeId) => cluster.supervisor.stateOf(nodeId).kind === "serving")!),
    /** The node's memory after a garbage collection. */
    async memory(nodeId: number): Promise<NodeJS.MemoryUsage> {
      const pid = cluster.supervisor.pidOf(nodeId)!;
      const file = join(directory, `${pid}.json`);
      rmSync(file, { force: true });
      process.kill(pid, "SIGUSR2");
      return retry(async () => JSON.parse(readFileSync(file, "utf8")));
    },
    /** Takes effect as each node restarts. */
    changeSettings(changes: Record<string, string>): void {
      const lines = Object.entries(changes).map(([key, text]) => `${environmentName(key)}=${text}\n`);
      writeFileSync(settingsFile, lines.join(""));
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

/** Resolves once the node is in every ISR again, so that the next one may fail. */
export async function restart(cluster: SmallCluster, nodeId: number): Promise<void> {
  await cluster.supervisor.stop([nodeId], patiently.timeout);
  cluster.supervisor.start([nodeId]);
  await cluster.supervisor.whenServing(AbortSignal.timeout(patiently.timeout), [nodeId]);
  await cluster.retry(async () => {
    for (const other of cluster.nodeIds)
      expect(await cluster.metric(other, "varve_under_replicated_partitions")).toBe(0);
  });
}
