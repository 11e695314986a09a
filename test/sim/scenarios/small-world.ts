// Servers and a client in a world of their own, for stories that are told step by step.

import { type ClientPorts, connect, type Varve } from "@varve/client";
import { defaults, type ServerConfig, serverConfigTable } from "@varve/model";
import { nodeCompression } from "@varve/runtime/node";
import { createWorld, noFaults, type SimNode, type World, type WorldFaults } from "@varve/sim";
import { History } from "../../workload/history.ts";
import type { ServerPlan } from "../configuration.ts";
import { Invariants } from "../invariants/invariants.ts";
import { Losses } from "../losses.ts";
import { SupervisedServer } from "../server.ts";
import { bootstrapOf, bothRoles, planServers } from "../server-plans.ts";
import { Sight } from "../sight.ts";
import { turn } from "../turn.ts";
import { missingFrom } from "../wholeness.ts";

/** A ring of the usual size is hundreds of megabytes of zeros in memory. */
const smallJournal: Partial<ServerConfig> = { "journal.files": 2, "journal.file.bytes": 262_144 };
export const settings: ServerConfig = { ...defaults(serverConfigTable), "data.dir": "", "http.listener": "", ...smallJournal };
const clusterId = "dmFydmUtc21hbGwtd29ybA";

export interface SmallCluster {
  readonly world: World;
  /** Named n1, n2, …; each is a broker and a controller. */
  readonly servers: readonly SupervisedServer[];
  /** Further ones, which nobody has started: controllers that are to be added. */
  readonly joiners: readonly SupervisedServer[];
  readonly sight: Sight;
  readonly varve: Varve;
  /** The client's own: for its clock. */
  readonly ports: ClientPorts;
  /** What went wrong with the servers. */
  readonly complaints: readonly string[];
  /** Resolves when the cluster is whole: all up, all in sync. */
  rest(): Promise<void>;
}

export interface SmallWorld extends Omit<SmallCluster, "servers"> {
  readonly broker: SimNode;
  readonly server: SupervisedServer;
}

/** Runs `story` with a server that is up and a client that has reached it. */
export async function inSmallWorld(
  seed: number,
  story: (small: SmallWorld) => Promise<void>,
  faults: WorldFaults = noFaults,
): Promise<void> {
  const plan: ServerPlan = { name: "broker", config: { ...settings, listener: ["broker:7070"] } };
  await inPlannedCluster(seed, [plan], faults, async ({ servers, ...small }) => {
    const server = servers[0] as SupervisedServer;
    await story({ ...small, server, broker: server.node });
  });
}

/** Runs `story` with so many servers that are one cluster, whole, and a client that has reached it. */
export async function inSmallCluster(
  seed: number,
  serverCount: number,
  story: (small: SmallCluster) => Promise<void>,
  faults: WorldFaults = noFaults,
  joinerCount = 0,
): Promise<void> {
  const shape = Array.from({ length: serverCount + joinerCount }, () => bothRoles);
  const plans = planServers(shape, clusterId, () => settings, joinerCount);
  await inPlannedCluster(seed, plans, faults, story, joinerCount);
}

/** Runs `story` with servers of any roles and settings. */
export async function inPlannedCluster(
  seed: number,
  plans: readonly ServerPlan[],
  faults: WorldFaults,
  story: (small: SmallCluster) => Promise<void>,
  joinerCount = 0,
): Promise<void> {
  const complaints: string[] = [];
  const losses = new Losses();
  let watched: { readonly servers: readonly SupervisedServer[]; readonly invariants: Invariants } | undefined;
  using world = createWorld({
    seed,
    turn,
    compression: nodeCompression,
    faults,
    unhandledRejections: (hear) => {
      process.on("unhandledRejection", hear);
      return () => process.off("unhandledRejection", hear);
    },
    invariants: (ran) => {
      for (const server of watched?.servers ?? []) server.watch();
      const server = watched?.servers.find(({ name }) => name === ran);
      if (server !== undefined) watched?.invariants.look(server);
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
        report: (what) => complaints.push(what),
      }),
  );
  const [servers, joiners] = [all.slice(0, all.length - joinerCount), all.slice(all.length - joinerCount)];
  const sight = new Sight(servers, () => {});
  watched = { servers, invariants: new Invariants(sight, losses, () => false) };
  for (const server of servers) server.start();
  const rest = () => world.runUntil(() => missingFrom(sight, () => false) === undefined, 60_000);
  await rest();
  const { ports } = world.node("client");
  const varve = await world.run(connect(bootstrapOf(plans), { ports }));
  await story({ world, servers, joiners, sight, varve, ports, complaints, rest });
}
