// A seeded history of three replicas: writes, elections, crashes, stream faults and late metadata.
// The cluster must converge once the faults stop.

import { drawFaults, noFaults, Random } from "@varve/sim";
import { lagTimeMaxMs, ReplicaCluster } from "./cluster.ts";

export type Counts = Map<string, number>;

const healedWithinMs = 120_000;

/** How often what happens, drawn once for each history. */
interface Weather {
  readonly faultCount: number;
  readonly pauseMs: number;
  readonly weights: Readonly<Record<Fault, number>>;
  readonly delays: readonly number[];
}

export const faultKinds = [
  "write",
  "trim",
  "move",
  "return",
  "die",
  "rise",
  "break",
  "cut",
  "mend",
  "fence",
  "deafen",
  "stall",
  "slow",
  "require",
  "lower",
] as const;
type Fault = (typeof faultKinds)[number];

function drawWeather(random: Random): Weather {
  const isCalm = random.chance(0.1);
  const rare = (most: number) => (isCalm ? 0 : random.integer(0, most));
  return {
    faultCount: random.integer(50, 300),
    pauseMs: random.pick([2, 5, 20, 60]),
    weights: {
      write: 100,
      trim: random.pick([0, 0, 2, 10]),
      move: rare(20),
      return: rare(8),
      die: rare(8),
      rise: 10,
      break: rare(10),
      cut: rare(4),
      mend: 5,
      fence: rare(8),
      deafen: rare(8),
      stall: rare(3),
      slow: rare(5),
      require: random.pick([0, 0, 3, 8]),
      lower: rare(3),
    },
    delays: random.pick([[1], [1, 1, 1, 5], [1, 1, 5, 50], [1, 10, 100, 400]]),
  };
}

function drawFault(random: Random, { weights }: Weather): Fault {
  let left = random.below(Object.values(weights).reduce((sum, weight) => sum + weight, 0));
  for (const fault of faultKinds) {
    if (left < weights[fault]) return fault;
    left -= weights[fault];
  }
  return "write";
}

export async function runHistory(seed: number): Promise<Counts> {
  const random = new Random(seed, "history");
  const counts: Counts = new Map();
  const count = (what: string) => counts.set(what, (counts.get(what) ?? 0) + 1);
  const weather = drawWeather(random);
  const faults = random.chance(0.3) ? drawFaults(seed) : noFaults;
  const cluster = new ReplicaCluster({
    seed,
    brokers: 3,
    partitions: random.integer(1, 2),
    config: {
      durability: random.pick(["fsync", "fsync", "replicated"]),
      "min.insync.replicas": random.pick([1, 2, 2]),
      "segment.bytes": random.pick([4_096, 1_048_576]),
    },
    faults,
  });
  using world = cluster.world;
  cluster.delayMs = () => random.pick(weather.delays);
  await cluster.startAll();
  cluster.lossOfRequests = random.pick([0, 0.1, 0.5]);
  cluster.lagOfControllers = random.pick([0, 0.5, 1]);
  for (let done = 0; done < weather.faultCount; done += 1) {
    const fault = drawFault(random, weather);
    if (act(cluster, random, fault)) count(fault);
    await world.runFor(random.integer(0, weather.pauseMs));
  }
  await heal(cluster);
  counts.set("acknowledged", cluster.acknowledged);
  counts.set("deletions", cluster.deletions);
  return counts;
}

/** @returns whether it has happened. */
function act(cluster: ReplicaCluster, random: Random, fault: Fault): boolean {
  const { controller, ids, wires, witnesses } = cluster;
  const id = random.pick(ids);
  const number = random.below(witnesses.length);
  switch (fault) {
    case "write": {
      // Includes stale leaders.
      const leaders = ids.filter((node) => cluster.partition(node, number)?.role === "leader");
      let hasWritten = false;
      for (const node of leaders) {
        for (let batches = random.integer(1, 4); batches > 0; batches -= 1) {
          const acks = random.chance(0.2) ? "leader" : "all";
          hasWritten = cluster.write(node, number, { acks, valueBytes: random.pick([10, 10, 500]) }) || hasWritten;
        }
      }
      return hasWritten;
    }
    case "trim":
      return cluster.trim(id, number);
    case "move":
      controller.move(number, id);
      return true;
    case "return": {
      const { leader } = controller.state(number);
      if (leader === undefined || leader === id) return false;
      // Another broker leads briefly. The others learn of it only afterwards, and it is the last to
      // learn that it was deposed.
      const rest = ids.filter((node) => node !== leader && node !== id);
      for (const node of rest) cluster.deafen(node, random.integer(1, 500));
      controller.move(number, id);
      cluster.world.after(random.integer(1, 50), () => {
        for (const node of [...rest, id]) cluster.deafen(node, random.integer(1, 1_000));
        controller.move(number, leader);
      });
      return true;
    }
    case "die": {
      if (!cluster.isUp(id)) return false;
      // Where it costs most it is rarely allowed.
      const isPower = cluster.maySparePower && random.chance(cluster.config.durability === "replicated" ? 0.9 : 0.5);
      cluster.kill(id, isPower ? "power" : "process");
      cluster.world.after(random.integer(300, 1_000), () => {
        if (!cluster.isUp(id)) controller.fence(id);
      });
      return true;
    }
    case "rise":
      if (cluster.node(id).alive) return false;
      cluster.start(id);
      return true;
    case "break":
      wires.breakAll(id, undefined, random.pick([1, 50, 1_000]));
      return true;
    case "cut":
      wires.cut(id, random.pick(ids));
      return true;
    case "mend":
      wires.heal();
      return true;
    case "fence":
      controller.fence(id);
      cluster.world.after(random.integer(1, 1_000), () => {
        if (cluster.isUp(id)) controller.unfence(id);
      });
      return true;
    case "deafen":
      cluster.deafen(id, random.integer(10, 1_000), random.chance(0.5));
      return true;
    case "stall":
      if (!cluster.isUp(id)) return false;
      cluster.node(id).pause(random.integer(10, 2_000));
      return true;
    case "slow":
      if (!cluster.isUp(id)) return false;
      cluster.node(id).disk.stall(random.integer(10, 3_000));
      return true;
    case "require":
      return cluster.setMinInSync(random.integer(1, ids.length));
    case "lower": {
      // Isolate a leader, elect another and lower min.insync.replicas. The old leader then gets all of it in one delta.
      const { leader } = controller.state(number);
      if (leader === undefined) return false;
      for (const other of ids) if (other !== leader) wires.cut(leader, other);
      cluster.world.after(random.integer(lagTimeMaxMs, 3 * lagTimeMaxMs), () => {
        cluster.deafen(leader, random.integer(10, 2_000), true);
        controller.fence(leader);
        cluster.setMinInSync(1);
        wires.heal();
        cluster.world.after(random.integer(1, 1_000), () => {
          if (cluster.isUp(leader)) controller.unfence(leader);
        });
      });
      return true;
    }
  }
}

/**
 * Once all brokers run, are connected and have healthy disks, each holds every acknowledged record
 * and writes succeed.
 */
async function heal(cluster: ReplicaCluster): Promise<void> {
  const { controller, ids, wires, witnesses, world } = cluster;
  world.setFaults(noFaults);
  wires.heal();
  cluster.delayMs = () => 1;
  cluster.lossOfRequests = 0;
  cluster.lagOfControllers = 0;
  await cluster.startAll();
  await world.runFor(5_000);
  for (const id of ids) controller.unfence(id);
  await world.runUntil(() => cluster.isWhole, healedWithinMs);
  for (const number of witnesses.keys()) {
    const before = cluster.acknowledged;
    if (!cluster.write(controller.state(number).leader!, number))
      throw new Error(`partition ${number} takes no writes when all is healed`);
    await world.runUntil(() => cluster.acknowledged > before, healedWithinMs);
  }
  await world.runUntil(() => cluster.isWhole, healedWithinMs);
}
