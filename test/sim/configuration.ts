// What a seed is: drawn servers, drawn topics, drawn clients, and which faults there will be and how often. Swarm testing: most seeds
// leave most faults out, so that each combination has its turn. Here is the seed of a broker that is alone; cluster-configuration.ts has the
// other kind.

import { defaults, type ServerConfig, serverConfigTable } from "@varve/model";
import { drawDiskFaults, drawNetworkFaults, healthyDisk, healthyNetwork, type Random, type WorldFaults } from "@varve/sim";
import type { Value } from "../workload/history.ts";
import { type ConsumerPlan, draw, drawConsumer, drawProducers, type ProducerPlan } from "./client-plans.ts";
import { type FaultKind, serverFaultKinds } from "./faults/kinds.ts";
import type { GroupsPlan } from "./groups/plan.ts";

export interface ServerPlan {
  /** Its host's, too. */
  readonly name: string;
  readonly config: ServerConfig;
}

/** When what happens, in the world's time. */
export interface Span {
  /** How long clients are busy, at least. */
  readonly busyMs: number;
  /** From when on, and until when, there are faults. */
  readonly faultsFromMs: number;
  readonly faultsUntilMs: number;
  /** What began so soon after the faults may still suffer from one: a time-out that was running, a connection that is given up late. */
  readonly restMs: number;
}

export interface TopicPlan {
  readonly name: string;
  readonly partitionCount: number;
  readonly replicationFactor: number;
  /** How many replicas hold what is acknowledged, at least. */
  readonly inSyncMin: number;
  readonly config: ReadonlyMap<string, string>;
  readonly durability: "fsync" | "replicated";
  /** Whether an administrator may turn `durability` while it is used. */
  readonly isAltered: boolean;
  /** Whether old segments may go by themselves. */
  readonly isRetained: boolean;
  /** Whether brokers put their own time into records. */
  readonly isLogAppendTime: boolean;
  /** Whether it is deleted and made again, with its own clients. */
  readonly isRemade: boolean;
}

export interface FaultPlan {
  /** What goes wrong by itself while there are faults. */
  readonly world: WorldFaults;
  /** What is done on purpose, and the mean pause between two such deeds. */
  readonly kinds: readonly FaultKind[];
  readonly pauseMs: number;
  readonly restartMs: number;
}

export interface Configuration {
  readonly servers: readonly ServerPlan[];
  /** Where clients find the cluster. */
  readonly bootstrap: readonly string[];
  readonly span: Span;
  readonly paddingBytesMax: number;
  /** How much larger than the others some few records may be: larger than the smallest journal file, for one. */
  readonly largeBytesMax: number;
  readonly topics: readonly TopicPlan[];
  readonly producers: readonly ProducerPlan[];
  readonly consumers: readonly ConsumerPlan[];
  /** Cluster seeds only. */
  readonly groups?: GroupsPlan;
  readonly adminPauseMs: number;
  readonly faults: FaultPlan;
  /** Whether each acknowledgement is compared with the syncs of the disks: costs time, so not in every seed. */
  readonly provesSyncs: boolean;
}

/** Of so many records one may be large. */
const recordsPerLarge = 97;

/** How much larger than its number the record of a value may be. */
export function paddingBytesMaxOf({ paddingBytesMax, largeBytesMax }: Configuration, value: Value): number {
  return value % recordsPerLarge === 0 ? Math.max(paddingBytesMax, largeBytesMax) : paddingBytesMax;
}

const span: Span = { busyMs: 300_000, faultsFromMs: 5_000, faultsUntilMs: 155_000, restMs: 40_000 };
const pace = { producerPausesMs: [800, 2_000], consumerPausesMs: [600, 2_000] };
const address = "broker:7070";

/** A broker that is a cluster by itself. */
export function drawConfiguration(random: Random): Configuration {
  const topics = drawTopics(random.stream("topics"));
  return {
    servers: [{ name: "broker", config: { ...drawServer(random.stream("server")), listener: [address] } }],
    bootstrap: [address],
    span,
    paddingBytesMax: random.pick([0, 20, 200, 2_000, 6_000]),
    largeBytesMax: random.pick([0, 0, 0, 200_000]),
    topics,
    producers: drawProducers(random.stream("producers"), random.integer(2, 5), pace),
    consumers: draw(random.stream("consumers"), random.integer(1, 4), (own) => drawConsumer(own, pace)),
    adminPauseMs: random.pick([1_500, 4_000]),
    faults: drawFaultPlan(random.stream("faults"), serverFaultKinds),
    provesSyncs: random.chance(0.25),
  };
}

/** Everything of a server but where it listens and whom it knows. */
export function drawServer(random: Random): ServerConfig {
  return {
    ...defaults(serverConfigTable),
    "data.dir": "",
    "http.listener": "",
    "journal.files": random.pick([2, 3, 8]),
    "journal.file.bytes": random.pick([65_536, 262_144, 1_048_576]),
    "journal.waiting.bytes": random.pick([65_536, 1_048_576]),
    "tail.bytes": random.pick([0, 16_384, 1_048_576]),
    "open.files": random.pick([16, 4096]),
    "disk.free.bytes": random.pick([0, 65_536, 1_048_576]),
    "log.retention.check.interval.ms": random.pick([1_000, 20_000, 300_000]),
    "producer.id.expiration.ms": random.pick([86_400_000, 86_400_000, 600_000]),
    "scrub.bytes.per.second": random.pick([0, 4_096, 1_048_576]),
    "shutdown.grace.ms": random.pick([0, 1_000, 30_000]),
  };
}

function drawTopics(random: Random): readonly TopicPlan[] {
  const topics = draw(random, random.integer(1, 4), (own) => drawTopic(own));
  return topics.map((topic, at) => ({ ...topic, name: `t${at}`, isRemade: at > 0 && random.chance(0.3) }));
}

/** A topic of one replica, without a name. */
export function drawTopic(random: Random): TopicPlan {
  const durability = random.chance(0.75) ? "fsync" : "replicated";
  const isRetained = random.chance(0.15);
  const isLogAppendTime = random.chance(0.15);
  const config = new Map<string, string>([
    ["durability", durability],
    ["segment.bytes", String(random.pick([16_384, 65_536, 1_048_576, 1_073_741_824]))],
    ["index.interval.bytes", String(random.pick([0, 512, 4_096]))],
    ["segment.index.bytes", String(random.pick([24, 240, 10_485_760]))],
    ["message.timestamp.type", isLogAppendTime ? "LogAppendTime" : "CreateTime"],
    ["retention.ms", isRetained && random.chance(0.5) ? String(random.pick([20_000, 60_000])) : "-1"],
  ]);
  if (random.chance(0.2)) config.set("segment.ms", String(random.pick([3_000, 30_000])));
  if (isRetained && config.get("retention.ms") === "-1") config.set("retention.bytes", String(random.pick([20_000, 100_000])));
  return {
    name: "",
    partitionCount: random.pick([1, 1, 2, 4, 8]),
    replicationFactor: 1,
    inSyncMin: 1,
    config,
    durability,
    isAltered: random.chance(0.2),
    isRetained,
    isLogAppendTime,
    isRemade: false,
  };
}

/** @param possible what may be done on purpose: a seed does some of it. */
export function drawFaultPlan(random: Random, possible: readonly FaultKind[]): FaultPlan {
  const kindCount = random.integer(1, possible.length);
  return {
    world: {
      disk: random.chance(0.5) ? drawDiskFaults(random.stream("disk")) : healthyDisk,
      network: random.chance(0.5) ? drawNetworkFaults(random.stream("network")) : healthyNetwork,
      clockDriftMax: random.pick([0, 0.01, 0.1]),
      clockOffsetMsMax: random.pick([0, 1_000, 600_000]),
    },
    // Bits turn in few seeds: what they take is excused, and in the others nothing is.
    kinds: random
      .shuffle([...possible])
      .slice(0, kindCount)
      .filter((kind) => kind !== "bit-flip" || random.chance(0.3)),
    pauseMs: random.pick([1_000, 4_000, 12_000]),
    restartMs: random.pick([0, 100, 2_000]),
  };
}
