// Faults that hit one server or client. schedule.ts decides when they happen.

import type { Death, Random, SimNode, World } from "@varve/sim";
import type { History } from "../../support/workload/history.ts";
import type { ClusterObserver } from "../cluster-observer.ts";
import type { LossTracker } from "../loss-tracker.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import type { CorruptionInjector } from "./corruption.ts";
import type { ServerFaultKind } from "./kinds.ts";

export interface FaultContext {
  readonly world: World;
  readonly history: History;
  readonly servers: readonly SupervisedServer[];
  readonly observer: ClusterObserver;
  readonly clients: readonly ClientNode[];
  readonly corruption: CorruptionInjector;
  readonly losses: LossTracker;
  /** The disk capacity to restore after a fault. */
  readonly capacityBytes: number;
  /** The open file limit to restore after a fault. */
  readonly openFilesMax: number;
  /** Runs `act` once, just before the next topic creation or deletion. Replaces any pending action. */
  readonly atTopicChange: (act: () => void) => void;
  readonly random: Random;
}

export interface ClientNode {
  readonly name: string;
  readonly node: SimNode;
  /** Kills and restarts the client process. */
  replace(death?: Death): void;
}

export interface TargetedContext extends FaultContext {
  /** The victim, for faults that need one. */
  readonly server: SupervisedServer;
  /** Schedules `act`, which is skipped if the fault phase has ended by then. */
  readonly schedule: (delayMs: number, act: () => void) => void;
}

export type Fault = (context: TargetedContext) => void;

/** A scheduled crash comes within this many disk operations: a few group commits. */
const effectsAheadMax = 120;
const topicChangeEffectsMax = 40;
const recoveryEffectsMax = 60;
const recoveryDeathsMax = 3;

/** `<topic id>-<partition>` */
const partitionDirectory = /^.{22}-\d+$/;

const deaths: readonly Death[] = ["process", "power"];

export const serverFaults: Readonly<Record<ServerFaultKind, Fault>> = {
  "process-death": ({ server }) => server.kill("process"),
  "power-cut": ({ server }) => server.kill("power"),
  "double-death": ({ server }) => {
    server.kill("process");
    server.kill("power");
  },
  "death-at-effect": ({ server, random }) =>
    server.scheduleCrash(random.integer(1, effectsAheadMax), random.pick(deaths)),
  "death-in-recovery": ({ server, random }) => {
    server.kill(random.pick(deaths));
    server.crashNextStarts(
      Array.from({ length: random.integer(1, recoveryDeathsMax) }, () => ({
        effectsAhead: random.integer(1, recoveryEffectsMax),
        death: random.pick(deaths),
      })),
    );
  },
  "death-at-topic-change": ({ server, random, atTopicChange }) =>
    atTopicChange(() => server.scheduleCrash(random.integer(1, topicChangeEffectsMax), random.pick(deaths))),
  "clean-restart": ({ server }) => server.stop(),
  "death-while-stopping": ({ server, random }) => {
    server.scheduleCrash(random.integer(1, effectsAheadMax), random.pick(deaths));
    server.stop();
  },
  "cut-wires": (context) => {
    const { world, server, random } = context;
    const client = random.pick(context.clients).name;
    world.network.cut(server.name, client);
    undoLater(context, () => world.network.heal(server.name, client));
  },
  "cut-one-way": (context) => {
    const { world, server, random } = context;
    const client = random.pick(context.clients).name;
    if (random.chance(0.5)) world.network.cut(server.name, client, "one");
    else world.network.cut(client, server.name, "one");
    undoLater(context, () => world.network.heal(server.name, client));
  },
  clog: ({ world, server, clients, random }) => {
    const client = random.pick(clients).name;
    const [from, to] = random.chance(0.5) ? [server.name, client] : [client, server.name];
    world.network.links.clog(from, to, random.exponential(3_000));
  },
  "break-connections": ({ world, server, random }) => {
    world.network.breakConnections(random.chance(0.5) ? "heard" : "silent", server.name);
  },
  "break-in-message": ({ world, server, random }) => world.network.breakAfter(server.name, random.integer(1, 20_000)),
  "disk-stall": ({ server, random }) => server.node.disk.stall(random.exponential(4_000)),
  "folder-stall": ({ server, random }) => {
    const { disk } = server.node;
    const directories = disk.root.names().filter((name) => partitionDirectory.test(name));
    if (directories.length > 0)
      disk.stallDirectory(random.pick(directories), random.integer(1_000, 20_000), random.pick(["changes", "all"]));
  },
  "slow-disk": (context) => {
    const { world, server, random } = context;
    const { disk } = server.node;
    const slow = { ...disk.faults, syncMs: random.pick([50, 300]), writeMs: 20, readMs: random.pick([5, 50]) };
    disk.faults = slow;
    world.trace.count("disk.fault.slowed");
    undoLater(context, () => {
      if (disk.faults === slow) disk.faults = world.faults.disk;
    });
  },
  "sync-failure": ({ server }) => server.node.disk.failNextSync(),
  "disk-full": (context) => {
    const { server, random } = context;
    const { disk } = server.node;
    disk.capacityBytes = disk.usedBytes + random.pick([0, 1_000, 20_000, 400_000]);
    undoLater(context, () => {
      disk.capacityBytes = context.capacityBytes;
    });
  },
  "too-many-files": (context) => {
    const { server, random } = context;
    const { disk } = server.node;
    disk.openFilesMax = random.pick([0, 8, 24]);
    undoLater(context, () => {
      disk.openFilesMax = context.openFilesMax;
    });
  },
  "clock-jump": ({ world, server, clients, random }) => {
    const node = random.pick([server.node, server.node, ...clients.map(({ node }) => node)]);
    world.trace.count("clock.fault.jump");
    node.clock.jump(random.integer(-600_000, 600_000));
  },
  "clock-rate": ({ world, server, clients, random }) => {
    const node = random.pick([server.node, server.node, ...clients.map(({ node }) => node)]);
    world.trace.count("clock.fault.rate");
    node.clock.setRate(0.9 + random.fraction() * 0.2);
  },
  pause: ({ server, random }) => server.node.pause(random.exponential(3_000)),
  "client-death": ({ clients, random }) => random.pick(clients).replace(),
  "client-pause": ({ clients, random }) => random.pick(clients).node.pause(random.exponential(3_000)),
  "bit-flip": ({ corruption, server }) => corruption.flip(server),
  "derived-bit-flip": ({ corruption, server }) => corruption.flipDerived(server),
};

/** Schedules `undo` after a random delay. */
export function undoLater({ world, random }: FaultContext, undo: () => void): void {
  world.after(random.exponential(8_000), undo);
}
