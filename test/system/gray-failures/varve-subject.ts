// Three Varve nodes on the machines, under the steady load of the SDK and librdkafka.

import { type ClusterHealth, connect, type Varve } from "@varve/client";
import { healthProblems } from "@varve/client/tooling";
import type { NodeId } from "@varve/model";
import { nodeClock } from "@varve/runtime/node";
import { grpcCaller, loadGrpcNetwork } from "@varve/transport-grpc";
import { Subprocess } from "../../peers/subprocess.ts";
import { bareEnvironment, varve as ownScript } from "../../support/processes/server-process.ts";
import { type ClusterOptions, NamespacedCluster } from "../cycles/cluster.ts";
import { brokers, ports } from "../cycles/layout.ts";
import type { Fault, Processes } from "./faults.ts";
import { startSdkLoad, writeBacklog } from "./load/sdk-load.ts";
import { partitionCount, SteadyLoad, topic } from "./load/steady-load.ts";
import type { Machines } from "./machines/machines.ts";
import { hostOf } from "./machines/name-server.ts";
import { type Subject, until } from "./trial.ts";

export interface VarveOptions extends Pick<ClusterOptions, "scriptOf"> {
  /** The SDK of the release that the nodes run. */
  readonly connect?: typeof connect | undefined;
  /** The node that is the active controller at the start; by default any. */
  readonly controllerId?: NodeId | undefined;
  /** Gets the nodes' log lines and the SDK's warnings. */
  readonly log: (source: string, text: string) => void;
}

/** Asks this node for health, and no other. */
type HealthAt = (nodeId: NodeId, signal: AbortSignal) => Promise<ClusterHealth>;

export interface VarveSubject extends Subject {
  /** A client of its own, so that observing the cluster does not refresh the load's metadata. */
  readonly observer: Varve;
  /** See `NamespacedCluster`. */
  readonly crashes: readonly string[];
  /** Runs `varve cluster health`, with that node first in its bootstrap list. */
  runHealthCommand(nodeId: NodeId): Promise<{ readonly exitCode: number | null; readonly health: ClusterHealth }>;
  /** Lists what has happened to the stopped groups and waiting jobs. */
  checkPlantedState(): Promise<readonly string[]>;
  /** Makes the node the last replica of every partition of the load. */
  makeFollower(nodeId: NodeId): Promise<void>;
}

export async function startVarve(
  machines: Machines,
  needs: Partial<Fault>,
  options: VarveOptions,
): Promise<VarveSubject> {
  await using starting = new AsyncDisposableStack();
  const cluster = new NamespacedCluster(machines.network, {
    scriptOf: options.scriptOf,
    variablesOf: (nodeId) => machines.variablesOf(nodeId),
    hostOf: needs.usesHostNames ? hostOf : undefined,
    flags: Object.entries(needs.settings ?? {}).map(([key, value]) => `--${key.replaceAll(".", "-")}=${value}`),
    onLine: (nodeId, text) => options.log(`node ${nodeId}`, text),
  });
  starting.defer(async () => {
    await Promise.all(brokers.map((nodeId) => cluster.supervisor.kill(nodeId)));
    await cluster.stop();
  });
  const open = async (name: string) =>
    starting.use(
      await (options.connect ?? connect)(cluster.bootstrap, { onWarning: (text) => options.log(name, text) }),
    );
  const [early] = await Promise.all([needs.connectsEarly ? open("SDK") : undefined, cluster.start()]);
  const network = await loadGrpcNetwork();
  const healthAt: HealthAt = (nodeId, signal) => {
    const address = `${machines.network.addressOf(nodeId)}:${ports.client}`;
    const caller = grpcCaller({ network, address, clock: nodeClock, isData: true });
    return caller.admin.describeHealth(signal).finally(() => caller.close());
  };
  if (options.controllerId !== undefined) await electController(options.controllerId, cluster.supervisor, healthAt);
  const varve = early ?? (await open("SDK"));
  const observer = await open("observer");
  const { admin } = observer;
  await admin.createTopic({ name: topic, partitions: partitionCount, replicationFactor: brokers.length });
  if (needs.readsBacklog) await writeBacklog(observer);
  const load = starting.use(new SteadyLoad(cluster.kafkaBootstrap, needs));
  const checkPlantedState = await startSdkLoad(varve, load, needs.queueCount);
  await load.startKafkaClients();

  const isRestored = async () =>
    (await admin.describeTopic(topic)).partitions.every(
      ({ leader, replicas, inSyncReplicas }) => leader === replicas[0] && inSyncReplicas.length === replicas.length,
    );
  const owned = starting.move();
  return {
    machines,
    processes: cluster.supervisor,
    load,
    observer,
    crashes: cluster.crashes,
    checkPlantedState,
    isRestored,
    activeController: async () => (await admin.describeCluster()).controllerId,
    async runHealthCommand(nodeId) {
      const bootstrap = [...new Set([nodeId, ...brokers])].map(
        (id) => `${machines.network.addressOf(id)}:${ports.client}`,
      );
      const args = [
        options.scriptOf?.(nodeId) ?? ownScript,
        "cluster",
        "health",
        "--format=json",
        `--bootstrap=${bootstrap}`,
      ];
      const command = new Subprocess(process.execPath, args, bareEnvironment());
      const exitCode = await command.exited;
      if (command.stdout === "") throw new Error(command.stderr);
      return { exitCode, health: JSON.parse(command.stdout) };
    },
    async makeFollower(nodeId) {
      const others = brokers.filter((other) => other !== nodeId);
      const names = (await admin.listTopics())
        .map(({ name }) => name)
        .filter((name) => name === topic || name.startsWith("jobs-"));
      for (const name of names) {
        const moves = (await admin.describeTopic(name)).partitions.map((_, partition) => ({
          topic: name,
          partition,
          replicas: [...(partition % 2 === 0 ? others : others.toReversed()), nodeId],
        }));
        await admin.reassignPartitions(moves);
      }
      await admin.electLeaders([], "preferred");
      if (!(await until(isRestored, 60_000))) throw new Error(`node ${nodeId} still leads`);
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

/** Pauses each other active controller until it is replaced, since no command transfers that role. */
async function electController(wanted: NodeId, processes: Processes, healthAt: HealthAt): Promise<void> {
  let paused: NodeId | undefined;
  const isElected = async () => {
    const deadline = new AbortController();
    const timer = nodeClock.setTimer(10_000, () => deadline.abort());
    const health = await healthAt(wanted, deadline.signal).finally(() => timer.cancel());
    const { controllerId } = health;
    if (controllerId === undefined || controllerId === paused) return false;
    if (paused !== undefined) {
      processes.resume(paused);
      paused = undefined;
    }
    // A paused node is demoted for a while.
    if (controllerId === wanted) return healthProblems(health).length === 0;
    paused = controllerId;
    processes.pause(paused);
    return false;
  };
  if (!(await until(isElected, 120_000))) throw new Error(`node ${wanted} does not become the active controller`);
}
