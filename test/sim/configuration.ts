// The configuration of a seed, and its random draw for a single broker (for clusters, see
// cluster-configuration.ts). As in swarm testing, each seed enables only a subset of the faults.

import { defaults, type ServerConfig, serverConfigTable } from "@varve/model";
import {
  drawDiskFaults,
  drawNetworkFaults,
  healthyDisk,
  healthyNetwork,
  type Random,
  type WorldFaults,
} from "@varve/sim";
import type { Value } from "../support/workload/history.ts";
import { type ConsumerPlan, draw, drawConsumer, drawProducers, type ProducerPlan } from "./client-plans.ts";
import type { DeliveryPlan } from "./delivery/plan.ts";
import { type FaultKind, serverFaultKinds } from "./faults/kinds.ts";
import type { FleetPlan } from "./gateways/plan.ts";
import type { GroupsPlan } from "./groups/plan.ts";
import type { KafkaPlan } from "./kafka/plan.ts";
import type { SecurityPlan } from "./security/plan.ts";
import type { TieredPlan } from "./tiered/plan.ts";
import type { Timing } from "./timing.ts";

export interface ServerPlan {
  /** Also the host name. */
  readonly name: string;
  readonly config: ServerConfig;
}

export interface TopicPlan {
  readonly name: string;
  readonly partitionCount: number;
  readonly replicationFactor: number;
  /** min.insync.replicas. */
  readonly inSyncMin: number;
  readonly config: ReadonlyMap<string, string>;
  readonly durability: "fsync" | "replicated";
  /** Whether the admin client may change `durability` during the run. */
  readonly isAltered: boolean;
  /** Whether retention may delete old segments. */
  readonly isRetained: boolean;
  readonly isLogAppendTime: boolean;
  /** Whether the topic is deleted and recreated during the run. */
  readonly isRecreated: boolean;
}

export interface FaultPlan {
  /** Background disk, network and clock faults. */
  readonly world: WorldFaults;
  /** Faults to inject, on average one every `pauseMs`. */
  readonly kinds: readonly FaultKind[];
  readonly pauseMs: number;
  readonly restartMs: number;
}

export interface Configuration {
  readonly servers: readonly ServerPlan[];
  readonly bootstrap: readonly string[];
  readonly timing: Timing;
  readonly paddingBytesMax: number;
  /** Padding limit of the occasional large record, which can exceed the smallest journal file. */
  readonly largeBytesMax: number;
  readonly topics: readonly TopicPlan[];
  readonly producers: readonly ProducerPlan[];
  readonly consumers: readonly ConsumerPlan[];
  /** Cluster seeds only. */
  readonly groups?: GroupsPlan;
  /** Kafka seeds only. */
  readonly kafka?: KafkaPlan;
  /** Secure seeds only. */
  readonly security?: SecurityPlan;
  /** Delivery seeds only. */
  readonly delivery?: DeliveryPlan;
  /** MQTT, AMQP and queues seeds only. */
  readonly fleet?: FleetPlan;
  /** Overrides the minimum number of client operations. */
  readonly operationsMin?: number;
  /** Tiered seeds only. */
  readonly tiered?: TieredPlan;
  readonly adminPauseMs: number;
  readonly faults: FaultPlan;
  /** Whether every replica of a partition is corrupted once the other faults have ended. */
  readonly corruptsAllReplicas?: boolean;
  /** When one node half works. Progress and health are checked only after the other faults. */
  readonly grayFailure?: "during faults" | "after faults" | undefined;
  /** Whether to verify fsync before ack. It is slow, so only some seeds do. */
  readonly provesSyncs: boolean;
}

/** One record in this many may be large. */
const recordsPerLarge = 97;

export function paddingBytesMaxOf({ paddingBytesMax, largeBytesMax }: Configuration, value: Value): number {
  return value % recordsPerLarge === 0 ? Math.max(paddingBytesMax, largeBytesMax) : paddingBytesMax;
}

const timing: Timing = { busyMs: 300_000, faultsFromMs: 5_000, faultsUntilMs: 155_000, graceMs: 40_000 };
const pace = { producerPausesMs: [800, 2_000], consumerPausesMs: [600, 2_000] };
const address = "broker:7070";

export function drawConfiguration(random: Random): Configuration {
  const topics = drawTopics(random.stream("topics"));
  return {
    servers: [{ name: "broker", config: { ...drawServer(random.stream("server")), listener: [address] } }],
    bootstrap: [address],
    timing,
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

/** Draws a server's storage and shutdown settings. */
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
  return topics.map((topic, at) => ({ ...topic, name: `t${at}`, isRecreated: at > 0 && random.chance(0.3) }));
}

/** Draws a single-replica topic. The caller names it. */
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
  if (isRetained && config.get("retention.ms") === "-1")
    config.set("retention.bytes", String(random.pick([20_000, 100_000])));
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
    isRecreated: false,
  };
}

/** Enables a random subset of the `possible` faults. */
export function drawFaultPlan(random: Random, possible: readonly FaultKind[]): FaultPlan {
  const kindCount = random.integer(1, possible.length);
  return {
    world: {
      disk: random.chance(0.5) ? drawDiskFaults(random.stream("disk")) : healthyDisk,
      network: random.chance(0.5) ? drawNetworkFaults(random.stream("network")) : healthyNetwork,
      clockDriftMax: random.pick([0, 0.01, 0.1]),
      clockOffsetMsMax: random.pick([0, 1_000, 600_000]),
    },
    // Bit flips are rare because they relax the checks: corrupt records may be lost.
    kinds: random
      .shuffle([...possible])
      .slice(0, kindCount)
      .filter((kind) => kind !== "bit-flip" || random.chance(0.3)),
    pauseMs: random.pick([1_000, 4_000, 12_000]),
    restartMs: random.pick([0, 100, 2_000]),
  };
}
