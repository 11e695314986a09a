// Sets up the group coordinator: its topic, shards and metrics.

import {
  GroupShard,
  type GroupShardOptions,
  groupsPerShardMax,
  offsetHistoryBytesMax,
  TopicCatalog,
} from "@varve/coordinators";
import { settingsOf } from "@varve/metadata";
import { groupConfigOf, listFirst, offsetsTopicName } from "@varve/model";
import type { Logger, Metrics } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { ShardHost } from "../coordinators/shard-host.ts";
import type { StateTopicOptions } from "../coordinators/state-topic.ts";
import type { LocalFinding } from "../health-sources.ts";

/** The most abandoned groups that one health finding names. */
const namedGroupsMax = 20;
/** The heap that the offset histories on a large node share equally, so that they never crowd out new groups. */
const allHistoriesBytesMax = 67_108_864;

export interface GroupOptions
  extends Pick<GroupShardOptions, "groupSizeMax" | "offsetsRetentionMs" | "keepsSdkGroups" | "expiryIntervalMs"> {
  readonly topic: StateTopicOptions;
}

export type GroupCoordinator = ShardHost<GroupShard>;

export function groupCoordinator(
  context: BrokerContext,
  logger: Logger,
  metrics: Metrics,
  options: GroupOptions,
): GroupCoordinator {
  const { clock, compression, metadata } = context;
  const host: GroupCoordinator = new ShardHost(context, logger, {
    topic: { ...options.topic, name: offsetsTopicName, feature: "consumer groups" },
    entries: "groups",
    count: (shard) => shard.groupCount,
    load: (log) => GroupShard.load(log, shardOptions),
  });
  host.reportMemory(
    "groups",
    ({ heapBytes }) => ({ heapBytes }),
    (shard) => shard.holders(),
  );
  host.watchLimit("groups", (shard) => ({ used: shard.groupCount, max: groupsPerShardMax }));
  for (const limit of ["group-topics", "group-member-bytes"] as const)
    host.watchLimit(limit, (shard) => shard.limitUse(limit));
  context.health.add(() => host.shards().flatMap((shard) => abandonedFindings(shard.abandoned.groupIds)));
  const rebalances = metrics.counter({
    name: "varve_group_rebalances_total",
    help: "Consumer group rebalances, by cause.",
    labels: ["cause"],
  });
  const groupCount = () => host.shards().reduce((sum, shard) => sum + shard.groupCount, 0);
  metrics.gauge({ name: "varve_groups", help: "Consumer groups that this broker coordinates." }, groupCount);
  metrics.gauge(
    {
      name: "varve_groups_fill_ratio",
      help: "Consumer groups in this broker's fullest shard, as a fraction of the limit.",
    },
    () => Math.max(0, ...host.shards().map((shard) => shard.fillRatio)),
  );
  let idCount = 0;
  const shardOptions: GroupShardOptions = {
    ...options,
    clock,
    compression,
    topics: new TopicCatalog(() => metadata.image),
    memory: context.memory.gate("groups"),
    isMemoryShort: () => context.memory.spareBytes("lasting") <= 0,
    historyBytesMax: () =>
      Math.min(offsetHistoryBytesMax, context.memory.sheddableBytes(allHistoriesBytesMax) / (groupCount() + 1)),
    configOf: (groupId) => groupConfigOf(settingsOf(metadata.image, "group", groupId)),
    uniqueId: () => `${context.nodeId}-${clock.wallMs().toString(36)}-${idCount++}`,
    onRebalance(group, { groupEpoch, cause, detail, movedPartitions }) {
      rebalances.add(1, { cause });
      logger.info("group rebalance", { group, groupEpoch, cause, detail, movedPartitions });
    },
  };
  return host;
}

function abandonedFindings(groupIds: readonly string[]): LocalFinding[] {
  if (groupIds.length === 0) return [];
  const what = `the limit on groups or memory is near, and new groups will then replace those that have been idle longest: ${listFirst(groupIds, namedGroupsMax)}`;
  const next = "start the groups that you still need, and delete the others with `varve group rm`";
  const resources = groupIds.slice(0, namedGroupsMax).map((name) => ({ type: "group", name }) as const);
  return [{ kind: "groups-abandoned", severity: "warning", what, next, resources }];
}
