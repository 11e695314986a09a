// A simulated controller cluster. Tests inject crashes, network partitions and proposals.

import type { PeerIdentity } from "@varve/api";
import type { NodeId } from "@varve/model";
import { DiskError, sleep } from "@varve/runtime";
import {
  createWorld,
  type Death,
  type Random,
  type SimNode,
  type SimPorts,
  type World,
  type WorldFaults,
} from "@varve/sim";
import { openQuorum } from "../../src/quorum/open-quorum.ts";
import type { Quorum, QuorumOptions } from "../../src/quorum/quorum.ts";
import { decodeSlot, type Slot } from "../../src/quorum/slots.ts";
import { compression, turn } from "../platform.ts";
import { PeerNetwork } from "./peer-network.ts";
import { Promises } from "./safety-checker.ts";
import { StateMachine } from "./state-machine.ts";

export interface ClusterOptions {
  readonly seed: number;
  /** Controllers that the cluster begins with. */
  readonly size: number;
  /** Further ones, which wait until they are added. */
  readonly joiners?: number;
  readonly electionTimeoutMs: number;
  /** Of a message between two members, on average. */
  readonly delayMs: number;
  /** The mean duration of a snapshot. */
  readonly installMs: number;
  readonly faults: WorldFaults;
  readonly streamMessagesMax: number;
  /** As `PeerNetworkOptions` has it. */
  readonly snapshotBreaks: number;
}

/** One incarnation of one controller. */
export interface Incarnation {
  readonly name: string;
  readonly ports: SimPorts;
  readonly machine: StateMachine;
  /** Undefined until it is open. */
  quorum: Quorum | undefined;
  /** It has delivered what it found, and takes part. */
  hasStarted: boolean;
  /** Why it did not start, or stopped. */
  failure: unknown;
}

export class Cluster {
  readonly world: World;
  readonly random: Random;
  readonly network: PeerNetwork;
  readonly promises: Promises;
  readonly members: readonly Member[];
  readonly options: ClusterOptions;
  /** Snapshots that members have got from a leader. */
  installedCount = 0;

  constructor(options: ClusterOptions) {
    this.options = options;
    this.promises = new Promises(options.size > 1);
    this.world = createWorld({
      seed: options.seed,
      turn,
      compression,
      faults: options.faults,
      unhandledRejections: (hear) => {
        process.on("unhandledRejection", hear);
        return () => process.off("unhandledRejection", hear);
      },
      invariants: () => this.observe(),
    });
    this.random = this.world.random.stream("cluster");
    this.network = new PeerNetwork({
      nowMs: () => this.world.nowMs,
      random: this.world.random.stream("peers"),
      delayMs: options.delayMs,
      streamMessagesMax: options.streamMessagesMax,
      snapshotBreaks: options.snapshotBreaks,
      sent: ({ identity }, bytes) => this.promises.said(identity.nodeId, identity.incarnation, bytes),
    });
    this.members = Array.from({ length: options.size + (options.joiners ?? 0) }, (_, at) => new Member(at + 1, this));
  }

  [Symbol.dispose](): void {
    this.world[Symbol.dispose]();
  }

  member(id: NodeId): Member {
    return this.members[id - 1]!;
  }

  /** Members that consider themselves leader: several only while a deposed leader has not noticed. */
  get leaders(): readonly Member[] {
    return this.members.filter(({ instance }) => instance?.machine.current.kind === "leader");
  }

  /** The leader of the latest term. */
  get leader(): Member | undefined {
    const termOf = ({ instance }: Member) =>
      instance?.machine.current.kind === "leader" ? instance.machine.current.term : 0;
    return [...this.leaders].sort((one, other) => termOf(other) - termOf(one))[0];
  }

  /** The voters according to the most up-to-date node. */
  get voters(): readonly Member[] {
    const incarnations = this.members.flatMap(({ instance }) => (instance?.quorum === undefined ? [] : instance));
    const [first] = incarnations.sort((one, other) => other.machine.entries.length - one.machine.entries.length);
    const voters = first?.quorum?.voters ?? [];
    return voters.length === 0
      ? this.members.slice(0, this.options.size)
      : voters.map(({ nodeId }) => this.member(nodeId));
  }

  private observe(): void {
    for (const member of this.members) member.observe();
    if (this.promises.violation !== undefined) throw new Error(this.promises.violation);
  }
}

export class Member {
  readonly id: NodeId;
  readonly node: SimNode;
  /** Undefined while no process runs. */
  instance: Incarnation | undefined;
  private readonly cluster: Cluster;
  private incarnations = 0;
  private forgetStreams: () => void = () => {};

  constructor(id: NodeId, cluster: Cluster) {
    this.id = id;
    this.cluster = cluster;
    this.node = cluster.world.node(`c${id}`);
  }

  get address(): string {
    return `c${this.id}:7071`;
  }

  /** Starts a new incarnation. @param work runs once it has joined. */
  start(work: (instance: Incarnation) => void = () => {}): Incarnation {
    const { world, network, promises, random, options } = this.cluster;
    this.incarnations += 1;
    const ports = this.node.boot();
    const name = `${this.id}/${this.incarnations}`;
    const place = {
      install: () => {
        if (instance.hasStarted) this.cluster.installedCount += 1;
        return sleep(ports.clock, random.exponential(options.installMs));
      },
      durableEnd: () => this.slots("durable")[0]?.end,
    };
    const instance: Incarnation = {
      name,
      ports,
      machine: new StateMachine(name, promises, place),
      quorum: undefined,
      hasStarted: false,
      failure: undefined,
    };
    this.instance = instance;
    const identity: PeerIdentity = { clusterId: "c", nodeId: this.id, incarnation: name, address: this.address };
    const peer = {
      identity,
      clock: ports.clock,
      isAlive: () => this.instance === instance && this.node.alive,
      streams: undefined as Quorum | undefined,
    };
    network.join(peer);
    this.forgetStreams = () => network.closeOf(peer);
    const quorumOptions: QuorumOptions = {
      nodeId: this.id,
      folder: "controller",
      voters: this.cluster.members.slice(0, options.size).map(({ id: nodeId, address }) => ({ nodeId, address })),
      electionTimeoutMs: options.electionTimeoutMs,
      connect: options.size === 1 ? undefined : network.connect(peer),
    };
    const run = async () => {
      instance.quorum = await openQuorum(ports, quorumOptions);
      peer.streams = instance.quorum;
      await instance.quorum.start(instance.machine);
      instance.hasStarted = true;
      work(instance);
    };
    // Its code runs as a part of the world, like everything that it does later.
    world.after(
      0,
      () =>
        void run().catch((error: unknown) => {
          instance.failure = error;
        }),
    );
    return instance;
  }

  /** The promises stored on its disk, newest first, excluding torn ones. */
  slots(image: "cached" | "durable"): readonly Slot[] {
    const slots: Slot[] = [];
    for (const number of [0, 1]) {
      try {
        const slot = decodeSlot(this.node.disk.contents(`controller/slot-${number}`, image), compression);
        if (slot !== undefined) slots.push(slot);
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
      }
    }
    return slots.sort((one, other) => other.batch - one.batch);
  }

  /** After a power loss, peers are not notified that the streams have ended. */
  kill(death: Death): void {
    this.node.kill(death);
    this.died(death);
  }

  /** Its process may have ended by what the disk was told to do; and one whose storage has failed ends itself. */
  observe(): void {
    if (this.instance === undefined) return;
    const { current } = this.instance.machine;
    if (current.kind === "stopped") this.instance.failure ??= current.error;
    const { failure, name } = this.instance;
    // Nothing else ends a controller: a disk that lost only what it may lose is no corruption.
    if (failure !== undefined && !(failure instanceof DiskError))
      throw new Error(`${name} has ended: ${failure}`, { cause: failure });
    if (this.node.alive && this.instance.failure === undefined) return;
    if (this.node.alive) this.node.kill("process");
    this.died("process");
  }

  private died(death: Death): void {
    this.instance = undefined;
    const forget = this.forgetStreams;
    this.forgetStreams = () => {};
    if (death === "process") forget();
    else this.cluster.world.after(10 * this.cluster.options.electionTimeoutMs, forget);
  }
}
