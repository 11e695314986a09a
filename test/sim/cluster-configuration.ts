// Draws the configuration of a cluster seed: three to six servers with combined or separate roles,
// and topics with one to three replicas. The run is shorter and busier than a single-broker seed.

import { type ServerConfig, uuidToText } from "@varve/model";
import type { Random } from "@varve/sim";
import { draw, drawConsumer, drawProducers } from "./client-plans.ts";
import {
  type Configuration,
  drawFaultPlan,
  drawServer,
  drawTopic,
  type FaultPlan,
  type ServerPlan,
  type TopicPlan,
} from "./configuration.ts";
import { clusterFaultKinds, lostDataFaultKinds, serverFaultKinds } from "./faults/kinds.ts";
import { drawGroupSettings, drawGroupsPlan } from "./groups/plan.ts";
import { bootstrapOf, bothRoles, planServers, type Roles } from "./server-plans.ts";
import type { Timing } from "./timing.ts";

const timing: Timing = { busyMs: 75_000, faultsFromMs: 6_000, faultsUntilMs: 46_000, graceMs: 15_000 };
const pace = { producerPausesMs: [150, 400], consumerPausesMs: [150, 400] };
const replicasMax = 3;

/** Cluster topologies. Repeated entries are drawn more often. */
const shapes: readonly { readonly roles: readonly Roles[]; readonly joinerCount?: number }[] = [
  { roles: [bothRoles, bothRoles, bothRoles] },
  { roles: [bothRoles, bothRoles, bothRoles] },
  { roles: [bothRoles, bothRoles, bothRoles, ["broker"]] },
  { roles: [bothRoles, bothRoles, bothRoles, bothRoles, bothRoles] },
  { roles: [["controller"], ["controller"], ["controller"], ["broker"], ["broker"], ["broker"]] },
  { roles: [["controller"], ["controller"], ["controller"], ["broker"], ["broker"], ["broker"]] },
  // The last `joinerCount` nodes wait for the admin client to add them to the quorum.
  { roles: [bothRoles, bothRoles, bothRoles, bothRoles], joinerCount: 1 },
  { roles: [bothRoles, bothRoles, bothRoles, ["controller"], ["controller"]], joinerCount: 2 },
];

export function drawClusterConfiguration(random: Random): Configuration {
  const servers = drawServers(random.stream("servers"));
  const brokers = servers.filter(({ config }) => config.roles.includes("broker"));
  const topics = draw(random.stream("topics"), random.integer(1, 3), (own) => drawReplicatedTopic(own, brokers.length));
  return {
    servers,
    bootstrap: bootstrapOf(servers),
    timing,
    paddingBytesMax: random.pick([0, 20, 200, 2_000]),
    largeBytesMax: random.pick([0, 0, 0, 100_000]),
    topics: topics.map((topic, at) => ({ ...topic, name: `t${at}`, isRecreated: at > 0 && random.chance(0.15) })),
    producers: drawProducers(random.stream("producers"), random.integer(2, 3), pace),
    consumers: draw(random.stream("consumers"), random.integer(1, 3), (own) => drawConsumer(own, pace)),
    groups: drawGroupsPlan(random.stream("groups")),
    adminPauseMs: random.pick([500, 1_500]),
    faults: drawFaults(random),
    provesSyncs: random.chance(0.1),
  };
}

/** A cluster seed without a further feature. Only a replicated topic with closed segments can be corrupted everywhere. */
export function drawPlainClusterConfiguration(random: Random): Configuration {
  const cluster = drawClusterConfiguration(random);
  const hasTarget = cluster.topics.some(
    ({ replicationFactor, config }) => replicationFactor > 1 && Number(config.get("segment.bytes")) <= 65_536,
  );
  return {
    ...cluster,
    corruptsAllReplicas: hasTarget && random.stream("all replicas").chance(0.3),
    grayFailure: random.stream("gray failure").pick(["during faults", "after faults", undefined, undefined] as const),
  };
}

/**
 * A minority of seeds lose data. Half of those get few other faults, because a server must stay up
 * long enough to detect the loss.
 */
function drawFaults(random: Random): FaultPlan {
  const plan = drawFaultPlan(random.stream("faults"), [...serverFaultKinds, ...clusterFaultKinds]);
  const own = random.stream("lost data");
  if (!own.chance(0.3)) return plan;
  const others = own.chance(0.5) ? plan.kinds : plan.kinds.slice(0, 3);
  return { ...plan, kinds: [...others, ...lostDataFaultKinds.filter(() => own.chance(0.7))] };
}

function drawServers(random: Random): readonly ServerPlan[] {
  const { roles, joinerCount } = random.pick(shapes);
  const clusterId = uuidToText(Uint8Array.from({ length: 16 }, () => random.below(256)));
  const sessionMs = random.pick([1_000, 2_000, 6_000]);
  const shared: Partial<ServerConfig> = {
    ...drawGroupSettings(random.stream("groups")),
    "broker.session.timeout.ms": sessionMs,
    "broker.silence.timeout.ms": random.stream("silence").pick([0, 500, 1_000, 1_000]),
    "broker.heartbeat.interval.ms": sessionMs / random.pick([4, 10]),
    "controller.quorum.election.timeout.ms": random.pick([200, 500, 1_000]),
    "replica.lag.time.max.ms": random.pick([500, 2_000, 10_000]),
  };
  const racks = random.pick([0, 0, 3]);
  const settingsOf = (name: string, at: number) => ({
    ...drawServer(random.stream(name)),
    ...shared,
    "broker.rack": racks === 0 ? "" : `r${at % racks}`,
  });
  return planServers(roles, clusterId, settingsOf, joinerCount);
}

/** Favours three replicas with min.insync.replicas=2, but covers every combination. */
function drawReplicatedTopic(random: Random, brokerCount: number): TopicPlan {
  const topic = drawTopic(random.stream("own"));
  const replicationFactor = Math.min(brokerCount, random.pick([1, 2, replicasMax, replicasMax, replicasMax]));
  const inSyncMin = random.chance(0.7) ? Math.min(2, replicationFactor) : random.integer(1, replicationFactor);
  return {
    ...topic,
    partitionCount: random.pick([1, 2, 4]),
    replicationFactor,
    inSyncMin,
    config: new Map([...topic.config, ["min.insync.replicas", String(inSyncMin)]]),
  };
}
