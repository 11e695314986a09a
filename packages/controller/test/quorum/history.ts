// One seeded history of a workload under crashes, power loss, lost batches, network partitions and
// stalls. After healing, every member must hold all acknowledged entries.

import { ClusterError, type NodeId } from "@varve/model";
import { drawDiskFaults, noFaults, Random } from "@varve/sim";
import { patient } from "../platform.ts";
import { Cluster, type ClusterOptions, type Member } from "./cluster.ts";
import { type Busy, busily } from "./workload.ts";

/** Counts of each event. */
export type HistoryCounts = ReadonlyMap<string, number>;

/** Between two things that are done to the cluster, on average. */
const faultPauseMs = 60;
const faultsMin = 40;
const faultsMax = 120;
/** In which a cluster that is well again must have come to rest. */
const healMsMax = 60_000;

function drawOptions(seed: number): ClusterOptions {
  const random = new Random(seed, "options");
  return {
    seed,
    size: random.pick([1, 2, 3, 3, 3, 3, 3, 5]),
    joiners: random.pick([0, 0, 1, 2]),
    electionTimeoutMs: random.pick([200, 500]),
    delayMs: random.pick([0.1, 1, 10]),
    installMs: random.pick([0.1, 10, 100]),
    faults: { ...noFaults, disk: drawDiskFaults(random.stream("disk")), clockDriftMax: random.pick([0, 0.1]) },
    streamMessagesMax: random.pick([1, 4, 64]),
    snapshotBreaks: random.pick([0, 0.1]),
  };
}

export async function drawnHistory(seed: number): Promise<HistoryCounts> {
  const drawn = drawOptions(seed);
  // A node configured as the only voter adds no members.
  const options = drawn.size === 1 ? { ...drawn, joiners: 0 } : drawn;
  using cluster = new Cluster(options);
  const history = new History(cluster, new Random(seed, "history"));
  await history.play();
  return history.counts;
}

const faultKinds = [
  "die",
  "dieAtEffect",
  "rise",
  "cut",
  "mend",
  "breakStreams",
  "pause",
  "failSync",
  "forget",
  "resign",
  "close",
  "changeMembers",
] as const;
type FaultKind = (typeof faultKinds)[number];

class History {
  readonly counts: Map<string, number> = new Map();
  private readonly cluster: Cluster;
  private readonly random: Random;
  private readonly busy: Busy;
  /** How often each happens: drawn once, so that histories differ in kind. */
  private readonly weights: Readonly<Record<FaultKind, number>>;
  /** Members that are perhaps no more: the outcome of their removal is not known. */
  private doubtfulRemovals = 0;
  /** The one whose store has forgotten something, until it has gone on from there. */
  private damaged: { readonly id: NodeId; readonly healedAt: number } | undefined;

  constructor(cluster: Cluster, random: Random) {
    this.cluster = cluster;
    this.random = random;
    this.busy = {
      random: random.stream("work"),
      promises: cluster.promises,
      thinkMs: random.pick([5, 30, 200]),
      proposals: 0,
      isOver: false,
      count: (what) => this.count(what),
    };
    const often = (weight: number) => random.below(weight + 1);
    this.weights = {
      die: often(4),
      dieAtEffect: often(8),
      rise: 12,
      cut: often(4),
      mend: 3,
      breakStreams: often(4),
      pause: often(4),
      failSync: often(1),
      forget: often(12),
      resign: often(2),
      close: often(2),
      changeMembers: (cluster.options.joiners ?? 0) > 0 ? often(40) : 0,
    };
  }

  async play(): Promise<void> {
    const { world, members } = this.cluster;
    for (const member of members) this.rise(member);
    const faults = this.random.integer(faultsMin, faultsMax);
    for (let fault = 0; fault < faults; fault += 1) {
      await world.runFor(this.random.exponential(faultPauseMs));
      // More hangs on a leader than on others.
      const leader = this.random.chance(0.4) ? this.cluster.leader : undefined;
      this.do(this.drawKind(), leader ?? this.random.pick(members));
    }
    await this.heal();
  }

  private count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  private drawKind(): FaultKind {
    let left = this.random.below(Object.values(this.weights).reduce((sum, weight) => sum + weight, 0));
    for (const kind of faultKinds) {
      if (left < this.weights[kind]) return kind;
      left -= this.weights[kind];
    }
    return "rise";
  }

  private do(kind: FaultKind, member: Member): void {
    const { random, cluster } = this;
    const { electionTimeoutMs } = cluster.options;
    const { disk } = member.node;
    switch (kind) {
      case "rise":
        for (const dead of cluster.members) if (dead.instance === undefined && random.chance(0.5)) this.rise(dead);
        return;
      case "mend":
        return cluster.network.heal();
      case "cut":
        this.count(kind);
        for (const other of cluster.members) {
          if (random.chance(0.7)) cluster.network.cut(member.id, other.id);
          if (random.chance(0.7)) cluster.network.cut(other.id, member.id);
        }
        return;
      case "breakStreams":
        this.count(kind);
        return cluster.network.breakStreams(() => random.chance(0.3));
      case "forget":
        return this.forget(cluster.voters.find(({ instance }) => instance === undefined) ?? member);
      case "changeMembers":
        return void this.changeMembers(member);
    }
    if (member.instance === undefined) {
      // The power may also go when the process has ended already.
      if (kind === "die" && this.damaged?.id !== member.id) member.node.kill("power");
      return;
    }
    this.count(kind);
    switch (kind) {
      case "die":
        return member.kill(random.pick(["process", "power"]));
      case "dieAtEffect":
        return disk.dieAt(
          disk.effects + 1 + random.below(12),
          random.pick(["before", "torn", "after"]),
          random.pick(["process", "power"]),
        );
      case "pause":
        return member.node.pause(random.exponential(electionTimeoutMs));
      case "failSync":
        return disk.failNextSync();
      case "resign":
        void member.instance.quorum?.resign(patient);
        return;
      case "close":
        return this.close(member);
    }
  }

  private rise(member: Member): void {
    // A stopped file system accepts no changes until the machine restarts.
    if (member.node.disk.hasStopped) member.node.kill("power");
    member.start((instance) => busily(this.busy, instance));
  }

  /** Replaces a member that is down, as an operator would. */
  private async changeMembers(member: Member): Promise<void> {
    const { leader, voters } = this.cluster;
    const quorum = leader?.instance?.quorum;
    if (quorum === undefined) return;
    const isRemoval = voters.includes(member);
    // Remove no voter while another is recovering a lost disk: a quorum of two cannot recover.
    if (isRemoval && this.isDamagePending) return;
    if (isRemoval) this.doubtfulRemovals += 1;
    try {
      if (isRemoval) await quorum.removeMember(member.id, patient);
      else await quorum.addMember({ nodeId: member.id, address: member.address }, patient);
      if (isRemoval) this.doubtfulRemovals -= 1;
      this.count(isRemoval ? "removed" : "added");
    } catch (error) {
      // A member is down, or the leader was deposed.
      if (!(error instanceof ClusterError)) throw error;
      if (isRemoval && error.code === "INVALID_REQUEST") this.doubtfulRemovals -= 1;
      this.count("refused change");
    }
  }

  private close(member: Member): void {
    const { instance } = member;
    void instance?.quorum?.close().then(() => {
      if (member.instance === instance) member.kill("process");
    });
  }

  private get isDamagePending(): boolean {
    const { damaged, cluster } = this;
    return (
      damaged !== undefined && (cluster.member(damaged.id).instance?.machine.entries.length ?? 0) < damaged.healedAt
    );
  }

  /** Drops a recent batch from a stopped member's store. Only one member is corrupt at a time. */
  private forget(member: Member): void {
    const { cluster } = this;
    if (this.isDamagePending) return;
    const { voters } = cluster;
    // Of two voters neither comes back from that.
    if (
      member.instance !== undefined ||
      voters.length - this.doubtfulRemovals < 3 ||
      !voters.includes(member) ||
      !this.hasBothSlots(member)
    )
      return;
    // A member that is still querying its peers counts as corrupt.
    if (voters.some((other) => other !== member && (other.slots("durable")[0]?.batch ?? 0) === 0)) return;
    const { disk, stores } = member.node;
    const what = this.random.pick(["forget", "forgetPromises", "loseDisk"] as const);
    const path = "controller/store";
    if (what === "loseDisk") disk.replace();
    else if (what === "forgetPromises" && this.random.chance(0.5)) stores.corrupt(path);
    else if (!stores.loseBatch(path, this.random.below(10))) return;
    else if (what === "forgetPromises") disk.flipBit(`controller/slot-${this.random.below(2)}`, this.random.below(56));
    this.count(what);
    this.damaged = { id: member.id, healedAt: cluster.promises.committed.length + 5 };
  }

  /** Once more where nothing else goes wrong: a follower comes back without its log, and its leader stays. */
  private async forgetInPeace(): Promise<void> {
    const { world, members, options } = this.cluster;
    for (const member of members) if (member.instance === undefined) this.rise(member);
    await world.runFor(20 * options.electionTimeoutMs);
    const follower = members.find(({ instance }) => instance?.machine.current.kind === "follower");
    if (follower === undefined || this.random.chance(0.5)) return;
    follower.kill("process");
    this.forget(follower);
  }

  /** What was promised is known then. */
  private hasBothSlots(member: Member): boolean {
    const [newest, older] = member.slots("cached");
    return newest !== undefined && newest.batch - 1 === older?.batch;
  }

  private async heal(): Promise<void> {
    const { cluster } = this;
    const { world, members, network, promises } = cluster;
    world.setFaults(noFaults);
    network.heal();
    for (const member of members) {
      member.node.disk.dieAt(0, "before", "process");
      member.node.disk.failNextSync("nothing");
    }
    await this.forgetInPeace();
    const before = promises.committed.length;
    /** One may still be on its way out. */
    const areThere = () => {
      for (const member of members) if (member.instance === undefined) this.rise(member);
      return members.every(({ instance }) => instance?.hasStarted);
    };
    await world.runUntil(() => areThere() && promises.committed.length > before + 5, healMsMax);
    this.busy.isOver = true;
    await world.runFor(10 * cluster.options.electionTimeoutMs);
    const haveAll = () =>
      cluster.voters.every(({ instance }) => instance?.machine.entries.length === promises.committed.length);
    await world.runUntil(() => areThere() && haveAll(), healMsMax);
    this.counts.set("committed entry", promises.committed.length);
    this.counts.set("installed snapshot", cluster.installedCount);
  }
}
