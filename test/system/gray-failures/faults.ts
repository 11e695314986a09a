// The table of lasting faults: how each is injected, and how Varve must respond while it lasts.

import type { NodeId } from "@varve/model";
import { brokers, ports } from "../cycles/layout.ts";
import { clientAddress } from "../cycles/network.ts";
import type { Condition, Machines } from "./machines/machines.ts";

/**
 * What the sick node is at the start. A follower leads none of the load's partitions, and the other two
 * lead a third of them. Only `controller` is the active controller.
 */
export const roles = ["follower", "leader", "controller"] as const;
export type Role = (typeof roles)[number];

export interface Processes {
  pause(nodeId: NodeId): void;
  resume(nodeId: NodeId): void;
  kill(nodeId: NodeId): Promise<void>;
  start(nodeIds: readonly NodeId[]): void;
}

export interface Scene {
  readonly machines: Machines;
  readonly processes: Processes;
  readonly sick: NodeId;
  /** The other two nodes. The first is not the active controller. */
  readonly peers: readonly NodeId[];
}

export interface Fault {
  readonly name: string;
  readonly about: string;
  inject(scene: Scene): void | Promise<void>;
  /** Ends the fault, in place of healing the machines. */
  heal?(scene: Scene): void;
  /** Makes the fault come and go. */
  readonly rhythm?: { readonly onMs: number; readonly everyMs: number };

  /** Health must name the sick node with one of these kinds of finding. `down` stands for a node that it lists as down. */
  readonly findings?: readonly string[];
  /** Whether the finding is only a warning, which leaves the exit code of `varve cluster health` at 0. */
  readonly isWarning?: boolean;
  /** Whether the first peer is as much to blame as the sick node. */
  readonly blamesEitherEnd?: boolean;
  /** Whether the sick node must leave the ISRs of the load's topic. */
  readonly leavesIsr?: boolean;
  /** Whether the sick node must lead no partition of the load's topic, even if it stays in the ISRs. */
  readonly stopsLeading?: boolean;
  /** Whether the load may stall until the fault ends. */
  readonly mayStall?: boolean;

  readonly recordBytes?: number;
  readonly queueCount?: number;
  /** Makes the cluster quiet: each partition and queue gets one item per client at this interval. */
  readonly writeIntervalMs?: number;
  /** Whether clients lose connections without an error. */
  readonly silencesClients?: boolean;
  readonly usesHostNames?: boolean;
  /** Whether the SDK connects while the nodes start, so that its first attempts fail. */
  readonly connectsEarly?: boolean;
  /** Whether a consumer must read a backlog from the disks during the fault. */
  readonly readsBacklog?: boolean;
  /** Server settings, by the keys that Varve and Kafka share. */
  readonly settings?: Readonly<Record<string, number>>;
}

const daySeconds = 86_400;
const frequentRetention = { "log.retention.check.interval.ms": 5_000, "offsets.retention.check.interval.ms": 5_000 };
const badLink = { findings: ["node-link", "node-silent"], leavesIsr: true };
const gone = { findings: ["node-silent", "down"], leavesIsr: true };
const badDisk = { findings: ["node-disk"], leavesIsr: true };
const badClock = { findings: ["node-clock"], stopsLeading: true, settings: frequentRetention };

export const faults: readonly Fault[] = [
  {
    name: "one-way",
    about: "peers cannot reach the node's ports, but it can dial out",
    inject: ({ machines: { network }, sick }) =>
      // Kafka replicates through its client port.
      network.dropMatching(
        sick,
        [ports.cluster, ports.kafka].map((port) => `INPUT -i eth0 ! -s ${clientAddress} -p tcp --dport ${port}`),
      ),
    ...badLink,
  },
  {
    name: "large-packets",
    about: "packets above 1,400 bytes are lost between the node and its peers",
    inject: (scene) => cutLinks(scene, scene.peers, "-m length --length 1401:65535"),
    recordBytes: 3_000,
    ...badLink,
  },
  {
    name: "clock-ahead",
    about: "the node's clock is 8 days ahead",
    inject: suffer({ clockOffsetSeconds: 8 * daySeconds }),
    ...badClock,
  },
  {
    name: "clock-behind",
    about: "the node's clock is 2 days behind",
    inject: suffer({ clockOffsetSeconds: -2 * daySeconds }),
    ...badClock,
  },
  { name: "slow-disk", about: "each fsync takes 200 ms longer", inject: suffer({ syncDelayMs: 200 }), ...badDisk },
  { name: "very-slow-disk", about: "each fsync takes 2 s longer", inject: suffer({ syncDelayMs: 2_000 }), ...badDisk },
  {
    name: "stalling-disk",
    about: "fsyncs hang for 8 s in every 11 s",
    inject: suffer({ syncsHang: true }),
    rhythm: { onMs: 8_000, everyMs: 11_000 },
    ...badDisk,
  },
  {
    name: "hiccuping-disk",
    about: "fsyncs hang for 2.5 s in every 6 s, which is never a stall",
    inject: suffer({ syncsHang: true }),
    rhythm: { onMs: 2_500, everyMs: 6_000 },
    ...badDisk,
  },
  {
    name: "quiet-slow-disk",
    about: "each fsync takes 600 ms longer, and clients write only every 5 s",
    inject: suffer({ syncDelayMs: 600 }),
    writeIntervalMs: 5_000,
    ...badDisk,
  },
  {
    name: "distant-node",
    about: "the node's round trip is 400 ms",
    inject: ({ machines, sick }) => machines.delayLinks(800, [sick]),
    heal: ({ machines, sick }) => machines.undelayLink(sick),
    findings: ["node-link"],
    isWarning: true,
  },
  {
    name: "stalled-disk",
    about: "fsyncs hang",
    inject: suffer({ syncsHang: true }),
    ...badDisk,
  },
  {
    name: "hung-reads",
    about: "file reads hang",
    inject: suffer({ readsHang: true }),
    readsBacklog: true,
    findings: ["node-disk"],
  },
  {
    name: "starved-cpu",
    about: "the node runs for 25 ms in every 100 ms",
    inject: ({ processes, sick }) => processes.pause(sick),
    heal: ({ processes, sick }) => processes.resume(sick),
    rhythm: { onMs: 75, everyMs: 100 },
    findings: ["node-cpu"],
    leavesIsr: true,
  },
  {
    name: "cut-link",
    about: "the node and one peer cannot talk",
    inject: (scene) => cutLinks(scene, scene.peers.slice(0, 1)),
    queueCount: 15,
    blamesEitherEnd: true,
    findings: badLink.findings,
  },
  {
    name: "client-port",
    about: "the node's client port is unreachable",
    inject: ({ machines, sick }) =>
      machines.network.dropMatching(sick, [`INPUT -i eth0 -p tcp --dport ${ports.client}`]),
    findings: ["address-unreachable"],
    isWarning: true,
    mayStall: true,
  },
  {
    name: "cut-off",
    about: "the node reaches neither peers nor clients",
    inject: unplug,
    silencesClients: true,
    ...gone,
  },
  {
    name: "new-address",
    about: "the node vanishes, and returns with another address under its name",
    inject(scene) {
      unplug(scene);
      return scene.processes.kill(scene.sick);
    },
    heal(scene) {
      scene.machines.network.move(scene.sick);
      restart(scene);
    },
    silencesClients: true,
    usesHostNames: true,
    ...gone,
  },
  {
    name: "no-dns",
    about: "DNS stops responding, and the node is killed",
    inject({ machines, processes, sick }) {
      machines.names.isSilent = true;
      return processes.kill(sick);
    },
    heal: restart,
    queueCount: 6,
    usesHostNames: true,
    ...gone,
  },
  {
    name: "flapping-link",
    about: "the node is cut off from its peers for 2 s in every 6 s",
    inject: (scene) => cutLinks(scene, scene.peers),
    rhythm: { onMs: 2_000, everyMs: 6_000 },
    ...badLink,
  },
  {
    name: "dropped-peer-connections",
    about: "all open connections between nodes go silent",
    inject({ machines: { network } }) {
      const addresses = brokers.map((nodeId) => network.addressOf(nodeId));
      for (const nodeId of brokers) network.dropConnections(nodeId, addresses);
    },
  },
  {
    name: "dropped-client-connections",
    about: "all open connections of clients go silent",
    inject({ machines: { network } }) {
      for (const nodeId of brokers) network.dropConnections(nodeId, [clientAddress]);
    },
    silencesClients: true,
  },
  {
    name: "isolated",
    about: "the node reaches its clients but no peer, soon after the cluster's start",
    inject: (scene) => cutLinks(scene, scene.peers),
    connectsEarly: true,
    ...gone,
  },
];

function suffer(condition: Condition): Fault["inject"] {
  return ({ machines, sick }) => machines.set(sick, condition);
}

/** Drops packets on arrival, in both directions, so that no sender gets an error. */
function cutLinks({ machines: { network }, sick }: Scene, peers: readonly NodeId[], match = ""): void {
  const from = (nodeId: NodeId) => `INPUT -s ${network.addressOf(nodeId)} ${match}`;
  network.dropMatching(sick, peers.map(from));
  for (const peer of peers) network.dropMatching(peer, [from(sick)]);
}

function unplug({ machines, sick }: Scene): void {
  machines.network.dropMatching(sick, ["INPUT -i eth0", "OUTPUT -o eth0"]);
}

function restart({ machines, processes, sick }: Scene): void {
  machines.heal();
  processes.start([sick]);
}
