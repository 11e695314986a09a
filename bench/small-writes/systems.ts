// The systems that run the small-writes workload, each as three processes on loopback.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "../../test/peers/free-port.ts";
import { whyNoKafka } from "../../test/peers/kafka/jvm.ts";
import { findProgram, startPeer } from "../../test/peers/peer-servers.ts";
import { bareEvents } from "../bare/events-client.ts";
import { bareDefaults } from "../bare/protocol.ts";
import { startServer } from "../bare/server-process.ts";
import { Cluster } from "../versus/cluster.ts";
import { until } from "../versus/polling.ts";
import { type TlsFiles, writeTlsFiles } from "../versus/tls.ts";
import { createTopic } from "../versus/topics.ts";
import { type EventClient, eventPartitions, type OpenEventClient, varveEvents } from "./events.ts";
import { jetStreamEvents, kafkaEvents } from "./peer-clients.ts";

const nodeCount = 3;

export interface Brokers {
  readonly pids: readonly number[];
  readonly openClient: OpenEventClient;
}

export interface EventSystem {
  readonly label: string;
  /** See `WarmUpOptions`. `runsMax` is the time limit, in multiples of a run's length. */
  readonly warmUp: { readonly steadyRounds: number; readonly runsMax: number };
  /** Returns why the system cannot run on this machine, if it cannot. */
  whyMissing?(): string | undefined;
  /** @param resources stops the brokers. */
  start(directory: string, resources: AsyncDisposableStack): Promise<Brokers>;
}

/** For a program with little or nothing to compile. */
const shortWarmUp = { steadyRounds: 1, runsMax: 15 };

export const varve: EventSystem = {
  label: "Varve",
  warmUp: { steadyRounds: 5, runsMax: 40 },
  start: (directory, resources) => startVarve(directory, resources, undefined),
};

export const varveWithTls: EventSystem = {
  label: "Varve with TLS",
  warmUp: varve.warmUp,
  start: async (directory, resources) => startVarve(directory, resources, await writeTlsFiles(directory, nodeCount)),
};

async function startVarve(
  directory: string,
  resources: AsyncDisposableStack,
  tls: TlsFiles | undefined,
): Promise<Brokers> {
  const cluster = resources.use(await Cluster.start("Varve", nodeCount, directory, { tls }));
  const open = varveEvents(cluster.bootstrap("grpc"), tls && { tls: { ca: readFileSync(tls.ca, "utf8") } });
  return {
    pids: cluster.pids,
    async openClient(received) {
      let client: EventClient | undefined;
      // The topic can be created only once every node has registered.
      await until(`${nodeCount} Varve nodes`, async () => (client = await open(received)), { intervalMs: 250 });
      return client!;
    },
  };
}

export const bareLoop: EventSystem = {
  label: "the bare loop",
  warmUp: shortWarmUp,
  async start(directory, resources) {
    const servers = [];
    while (servers.length < nodeCount)
      servers.push(resources.adopt(await startServer("events", { ...bareDefaults, directory }), (one) => one.stop()));
    return { pids: servers.map(({ pid }) => pid), openClient: bareEvents(servers.map(({ port }) => port)) };
  },
};

export const kafka: EventSystem = {
  label: "Kafka",
  warmUp: { steadyRounds: 5, runsMax: 300 },
  whyMissing: whyNoKafka,
  async start(directory, resources) {
    const cluster = resources.use(await Cluster.start("Kafka", nodeCount, directory));
    const { name } = await createTopic(cluster, eventPartitions, false);
    return { pids: cluster.pids, openClient: kafkaEvents(cluster.bootstrap("kafka"), name) };
  },
};

export const jetStream: EventSystem = {
  label: "JetStream",
  warmUp: shortWarmUp,
  whyMissing: () => (findProgram("nats-server") === undefined ? "nats-server is not installed" : undefined),
  async start(directory, resources) {
    const routes: string[] = [];
    while (routes.length < nodeCount) routes.push(`127.0.0.1:${await freePort()}`);
    const urls = JSON.stringify(routes.map((route) => `nats://${route}`));
    const addresses = new Map<string, string>();
    const pids: number[] = [];
    for (const [index, route] of routes.entries()) {
      const name = `nats-${index + 1}`;
      const config = [
        `server_name: "${name}"`,
        `jetstream { store_dir: "${join(directory, name)}" }`,
        `cluster { name: "bench", listen: "${route}", routes: ${urls} }`,
      ];
      const { address, pid } = resources.use(await startPeer("nats-server", () => config));
      addresses.set(name, address);
      pids.push(pid);
    }
    return { pids, openClient: jetStreamEvents(addresses) };
  },
};
