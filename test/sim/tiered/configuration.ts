// Draws a tiered seed: a cluster seed whose topics keep only their newest, tiny segments on disk. Every
// segment costs a roll and a deletion on each replica, and a write to the catalog, so the seed is shorter
// than a cluster seed, and has fewer partitions and fewer, larger requests.

import { drawObjectStoreFaults, type Random } from "@varve/sim";
import { drawClusterConfiguration } from "../cluster-configuration.ts";
import type { Configuration, TopicPlan } from "../configuration.ts";
import { type FaultKind, lostDataFaultKinds } from "../faults/kinds.ts";
import type { Timing } from "../timing.ts";

const timing: Timing = { busyMs: 33_000, faultsFromMs: 3_000, faultsUntilMs: 18_000, graceMs: 15_000 };
const lossyFaultKinds: readonly FaultKind[] = [...lostDataFaultKinds, "bit-flip", "disk-lost"];

export function drawTieredConfiguration(seedRandom: Random): Configuration {
  const { groups: _, servers, topics, producers, consumers, faults, ...cluster } = drawClusterConfiguration(seedRandom);
  const random = seedRandom.stream("tiered");
  const kinds = random.chance(0.3) ? faults.kinds : faults.kinds.filter((kind) => !lossyFaultKinds.includes(kind));
  const mayLoseData = kinds.some((kind) => lossyFaultKinds.includes(kind));
  return {
    ...cluster,
    timing,
    operationsMin: 50,
    paddingBytesMax: Math.min(cluster.paddingBytesMax, 20),
    largeBytesMax: Math.min(cluster.largeBytesMax, 10_000),
    producers: producers.slice(0, 2).map((plan, at) => ({
      ...plan,
      recordsMax: at === 0 ? 80 : Math.min(plan.recordsMax, 16),
      lingerMs: Math.max(plan.lingerMs, 5),
      pauseMs: at === 0 ? 900 : 2_000,
    })),
    consumers: consumers.slice(0, 2).map((plan) => ({
      ...plan,
      maxWaitMs: Math.max(plan.maxWaitMs, 2_000),
      pauseMs: 1_000,
      reassigns: 0.2,
    })),
    adminPauseMs: 2_000,
    servers: servers.map(({ name, config }) => ({
      name,
      config: {
        ...config,
        "remote.storage.url": "s3://simulated",
        "log.retention.check.interval.ms": 1_000,
        "broker.heartbeat.interval.ms": config["broker.session.timeout.ms"] / 4,
        "controller.quorum.election.timeout.ms": 1_000,
        "catalog.topic.num.partitions": 1,
        "transaction.state.log.num.partitions": 1,
      },
    })),
    topics: withLastingTopic(topics.slice(0, 2)).map((topic) => withTiering(topic, random)),
    faults: {
      ...faults,
      pauseMs: Math.min(faults.pauseMs, 3_000),
      kinds: [...kinds, "leader-death", "leader-isolated"],
    },
    tiered: {
      storeFaults: drawObjectStoreFaults(random.stream("store")),
      outagePauseMs: random.pick([undefined, 3_000, 8_000]),
      mayLoseData,
      lastPhase: mayLoseData ? undefined : random.stream("backup").chance(0.5) ? "old-backup" : "corrupt-bucket",
      transactionTimeoutMs: random.pick([1_500, 5_000]),
    },
  };
}

function withTiering(topic: TopicPlan, random: Random): TopicPlan {
  const config = new Map(topic.config)
    .set("remote.storage.enable", "true")
    .set("segment.bytes", String(random.pick([4_096, 16_384])))
    .set("segment.index.bytes", "240")
    .set("segment.ms", String(random.pick([4_000, 8_000])));
  // Retention must take effect within the shorter run.
  for (const key of ["retention.ms", "retention.bytes"]) {
    if (Number(config.get(key)) > 0) config.set(key, String(Number(config.get(key)) / 4));
  }
  if (random.chance(0.7)) config.set("local.retention.bytes", String(random.pick([0, 0, 8_192])));
  else config.set("local.retention.ms", String(random.pick([3_000, 6_000])));
  return { ...topic, partitionCount: Math.min(topic.partitionCount, 2), config };
}

/** The final read proves nothing if every record has expired by then, so one topic has a size limit at most. */
function withLastingTopic(topics: readonly TopicPlan[]): readonly TopicPlan[] {
  if (topics.some(({ config, isRecreated }) => config.get("retention.ms") === "-1" && !isRecreated)) return topics;
  const config = new Map(topics[0]!.config).set("retention.ms", "-1").set("retention.bytes", "100000");
  return topics.with(0, { ...topics[0]!, config });
}
