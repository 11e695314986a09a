// Draws the consumer groups of a cluster seed, the topics that they read and the faults aimed at them.

import type { Codec, ServerConfig } from "@varve/model";
import type { Random } from "@varve/sim";
import { draw } from "../client-plans.ts";
import { type GroupFaultPlan, groupFaultKinds } from "./faults.ts";

/** Keeps every record, and gains partitions during the run. */
export const eventsTopic = "app.events";
/** Compacted. */
export const tableTopic = "app.table";
export const groupTopics: readonly string[] = [eventsTopic, tableTopic];

export interface MemberPlan {
  readonly group: string;
  readonly style: "commit-after" | "commit-manual" | "run-by-partition" | "run-by-key";
  readonly subscription: "names" | "pattern" | "events-only";
  readonly assignor: "uniform" | "range";
  readonly isStatic: boolean;
  readonly sessionTimeoutMs: number;
  readonly disconnectTimeoutMs: number;
  readonly commitIntervalMs: number;
  /** Mean time in the group before a voluntary leave. */
  readonly stayMs: number;
}

export interface GroupsPlan extends GroupFaultPlan {
  readonly members: readonly MemberPlan[];
  readonly tableConfig: Readonly<Record<string, string | number>>;
  readonly keyCount: number;
  readonly codec: Codec;
}

export function drawGroupsPlan(random: Random): GroupsPlan {
  const sizes = random.pick([[2], [3], [3], [4], [2, 2]]);
  return {
    members: sizes.flatMap((size, at) => drawMembers(random.stream(`group ${at}`), `g${at}`, size)),
    tableConfig: {
      "cleanup.policy": random.pick(["compact", "compact,delete"]),
      "segment.bytes": 16_384,
      "segment.ms": random.pick([2_500, 12_000]),
      "delete.retention.ms": random.pick([0, 0, 5_000, 86_400_000]),
      "min.cleanable.dirty.ratio": random.pick([0.01, 0.5]),
    },
    keyCount: random.pick([8, 40, 120]),
    codec: random.pick(["none", "none", "gzip"]),
    // Broker faults are rarer: corruption is only injected into brokers that stay up.
    faults: groupFaultKinds.filter((kind) => random.chance(kind.startsWith("member") ? 0.6 : 0.25)),
    faultIntervalMs: random.pick([3_000, 8_000]),
  };
}

/** Small segments and an eager cleaner, so that a short run compacts several times. */
export function drawGroupSettings(random: Random): Partial<ServerConfig> {
  return {
    "offsets.topic.num.partitions": random.pick([1, 1, 2]),
    "offsets.topic.segment.bytes": random.pick([4_096, 8_192]),
    "log.cleaner.backoff.ms": random.pick([500, 3_000]),
    "log.cleaner.dedupe.buffer.size": random.pick([1_024, 65_536]),
  };
}

function drawMembers(random: Random, group: string, count: number): readonly MemberPlan[] {
  const members = draw<MemberPlan>(random, count, (own) => ({
    group,
    style: own.pick(["commit-after", "commit-manual", "run-by-partition", "run-by-key"]),
    subscription: own.pick(["names", "pattern", "events-only"]),
    assignor: own.pick(["uniform", "range"]),
    isStatic: own.chance(0.3),
    sessionTimeoutMs: own.pick([3_000, 10_000]),
    disconnectTimeoutMs: own.pick([500, 3_000]),
    commitIntervalMs: own.pick([200, 2_000]),
    stayMs: own.pick([8_000, 60_000]),
  }));
  // At least one member reads both topics.
  return members.map((member, at) => (at === 0 ? { ...member, subscription: "names" } : member));
}
