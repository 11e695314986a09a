// Fixtures for scripted scenarios: supervised servers and one client, with invariant checks on.

import { type ClientPorts, connect, type Varve } from "@varve/client";
import { defaults, type PartitionId, partitionKey, type ServerConfig, serverConfigTable } from "@varve/model";
import { nodeCompression } from "@varve/runtime/node";
import { createWorld, noFaults, type SimNode, type World, type WorldFaults } from "@varve/sim";
import { History } from "../../support/workload/history.ts";
import { ClusterObserver } from "../cluster-observer.ts";
import type { ServerPlan } from "../configuration.ts";
import { whyUnhealthy } from "../health.ts";
import { bucketHolds } from "../invariants/bucket-contents.ts";
import { Invariants } from "../invariants/invariants.ts";
import { LossTracker } from "../loss-tracker.ts";
import { bootstrapOf, bothRoles, planServers } from "../server-plans.ts";
import { SupervisedServer } from "../supervised-server.ts";
import { turn } from "../turn.ts";

/** A journal of the default size would take hundreds of megabytes of memory. */
const smallJournal: Partial<ServerConfig> = { "journal.files": 2, "journal.file.bytes": 262_144 };
export const settings: ServerConfig = {
  ...defaults(serverConfigTable),
  "data.dir": "",
  "http.listener": "",
  ...smallJournal,
};
const clusterId = "dmFydmUtc21hbGwtd29ybA";

export interface SmallCluster {
  readonly world: World;
  /** Named n1, n2, …; each is a broker and a controller. */
  readonly servers: readonly SupervisedServer[];
  /** Extra controllers, not yet started or added to the quorum. */
  readonly joiners: readonly SupervisedServer[];
  readonly observer: ClusterObserver;
  readonly varve: Varve;
  /** The client's ports. */
  readonly ports: ClientPorts;
  /** Unexpected server failures. */
  readonly serverErrors: readonly string[];
  /** Resolves when all servers are up and all replicas are in sync. */
  awaitHealthy(): Promise<void>;
  /** Restarts the invariant checks, after the whole cluster has gone back in time. */
  resetInvariants(): void;
  /** Keys of the partitions that the scenario has corrupted on purpose, as `Invariants` needs them. */
  readonly corrupted: Set<string>;
}

export interface SmallWorld extends Omit<SmallCluster, "servers"> {
  readonly broker: SimNode;
  readonly server: SupervisedServer;
}

/** Runs `scenario` with one running server and a connected client. */
export async function inSmallWorld(
  seed: number,
  scenario: (small: SmallWorld) => Promise<void>,
  faults: WorldFaults = noFaults,
): Promise<void> {
  const plan: ServerPlan = { name: "broker", config: { ...settings, listener: ["broker:7070"] } };
  await inPlannedCluster(seed, [plan], faults, async ({ servers, ...small }) => {
    const server = servers[0] as SupervisedServer;
    await scenario({ ...small, server, broker: server.node });
  });
}

/** Runs `scenario` with a healthy cluster and a connected client. */
export async function inSmallCluster(
  seed: number,
  serverCount: number,
  scenario: (small: SmallCluster) => Promise<void>,
  faults: WorldFaults = noFaults,
  joinerCount = 0,
): Promise<void> {
  const shape = Array.from({ length: serverCount + joinerCount }, () => bothRoles);
  const plans = planServers(shape, clusterId, () => settings, joinerCount);
  await inPlannedCluster(seed, plans, faults, scenario, joinerCount);
}

/** Runs `scenario` with servers of any roles and settings. */
export async function inPlannedCluster(
  seed: number,
  plans: readonly ServerPlan[],
  faults: WorldFaults,
  scenario: (small: SmallCluster) => Promise<void>,
  joinerCount = 0,
): Promise<void> {
  const serverErrors: string[] = [];
  const losses = new LossTracker();
  let watched: { readonly servers: readonly SupervisedServer[]; readonly invariants: Invariants } | undefined;
  using world = createWorld({
    seed,
    turn,
    compression: nodeCompression,
    faults,
    unhandledRejections: (listener) => {
      process.on("unhandledRejection", listener);
      return () => process.off("unhandledRejection", listener);
    },
    invariants: (ran) => {
      for (const server of watched?.servers ?? []) server.watch();
      const server = watched?.servers.find(({ name }) => name === ran);
      if (server !== undefined) watched?.invariants.observe(server);
    },
  });
  const all = plans.map(
    ({ name, config }) =>
      new SupervisedServer({
        world,
        node: world.node(name),
        config,
        history: new History(() => world.nowMs),
        random: world.random.stream(`supervisor/${name}`),
        restartMs: 10,
        proof: undefined,
        losses,
        mayFail: () => false,
        report: (what) => serverErrors.push(what),
      }),
  );
  const [servers, joiners] = [all.slice(0, all.length - joinerCount), all.slice(all.length - joinerCount)];
  const observer = new ClusterObserver(servers, () => {});
  const corrupted = new Set<string>();
  const isCorrupt = (id: PartitionId) => corrupted.has(partitionKey(id));
  const watch = (through: ClusterObserver) => {
    watched = { servers, invariants: new Invariants(through, losses, isCorrupt, bucketHolds(world.objectStore)) };
  };
  const resetInvariants = () => watch(new ClusterObserver(servers, () => {}));
  watch(observer);
  for (const server of servers) server.start();
  const awaitHealthy = () => world.runUntil(() => whyUnhealthy(observer, () => false) === undefined, 60_000);
  await awaitHealthy();
  const { ports } = world.node("client");
  const varve = await world.run(connect(bootstrapOf(plans), { ports, onWarning: () => {} }));
  await scenario({
    world,
    servers,
    joiners,
    observer,
    varve,
    ports,
    serverErrors,
    awaitHealthy,
    resetInvariants,
    corrupted,
  });
}
