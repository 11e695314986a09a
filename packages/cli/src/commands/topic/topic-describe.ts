// `varve topic desc`: a topic's partitions with their offsets and sizes, and its settings.

import type { PartitionDescription, PartitionOffset, PendingEnd } from "@varve/client";
import { offlinePartitionNote, pendingEndFailure, pipelineTopicText } from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { visibleConfig } from "../../queries/topic-config.ts";
import { counted, plainCounted, sized, table } from "../../terminal/table.ts";
import { sizedOrUnknown } from "./sizes.ts";

export async function run(
  invocation: Invocation<typeof formatFlags & typeof connectionFlags & typeof timeoutFlags>,
): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const name = args[0]!;
  const topic = await withCluster(invocation, async ({ admin }) => {
    const { topicId, partitions, pipeline } = await admin.describeTopic(name, { signal });
    const led = partitions.filter(({ leader }) => leader !== undefined).map(({ partition }) => partition);
    const [settings, [size], starts, ends] = await Promise.all([
      visibleConfig(admin, name, signal),
      admin.describeSizes([name], { signal }),
      admin.listOffsets(name, "earliest", { partitions: led, signal }),
      admin.listOffsets(name, "latest", { partitions: led, allowPendingEnd: true, signal }),
    ]);
    return {
      name,
      topicId,
      pipeline,
      bytes: size?.bytes ?? null,
      diskBytes: size?.diskBytes ?? null,
      remoteBytes: size?.remoteBytes,
      partitions: partitions.map((partition, at) => ({
        ...withOffsets(partition, starts, ends),
        bytes: size?.partitions[at]?.bytes ?? null,
        tier: size?.partitions[at]?.tier,
      })),
      settings:
        settings?.map(({ key, value, isSet, defaultValue, defaultSource, about }) => ({
          key,
          value,
          isSet,
          default: defaultValue,
          ...(defaultSource && { defaultSource }),
          about,
        })) ?? null,
    };
  });
  if (flags.format === "json") {
    output.json(topic);
    return 0;
  }
  const records = topic.partitions.reduce((sum, { start, end }) => sum + (end ?? 0) - (start ?? 0), 0);
  const size =
    topic.bytes === null ? "" : `, ${sized(topic.bytes)} (${sizedOrUnknown(topic.diskBytes)} on disk with replicas)`;
  const remote = topic.remoteBytes === undefined ? "" : `, ${sized(topic.remoteBytes)} remote`;
  const isTiered = topic.partitions.some(({ tier }) => tier !== undefined);
  output.print(
    `${name}  id ${topic.topicId}, ${plainCounted(topic.partitions.length, "partition")}, ${counted(records, "offset")} in use${size}${remote}\n`,
  );
  if (topic.pipeline !== undefined)
    output.print(`This is ${pipelineTopicText(topic.pipeline)}. Only the pipeline should write to it.\n`);
  const rows = topic.partitions.map(
    ({ partition, leader, leaderEpoch, replicas, inSyncReplicas, start, end, pendingEnd, bytes, tier }) => {
      return [
        partition,
        leader ?? "none",
        leaderEpoch,
        replicas.join(","),
        inSyncReplicas.join(","),
        start ?? "?",
        pendingEnd === undefined ? (end ?? "?") : `${end}+`,
        sizedOrUnknown(bytes),
        ...(isTiered
          ? [sizedOrUnknown(tier?.remoteBytes ?? null), tier?.localStartOffset ?? "?", tier?.remoteEndOffset ?? "?"]
          : []),
      ];
    },
  );
  const sizeColumns = isTiered ? ["LOCAL", "REMOTE", "LOCAL START", "REMOTE END"] : ["SIZE"];
  output.print(table(["PARTITION", "LEADER", "EPOCH", "REPLICAS", "IN SYNC", "START", "END", ...sizeColumns], rows));
  for (const { partition, leader, replicas, pendingEnd } of topic.partitions) {
    if (leader === undefined) output.print(`\n${offlinePartitionNote(name, partition, replicas)}`);
    if (pendingEnd !== undefined) output.print(`\n${pendingEndFailure(name, partition, pendingEnd).message}`);
  }
  if (topic.settings === null) {
    output.print("\nThe settings are hidden; they need describe-configs on the topic.");
    return 0;
  }
  const settings = topic.settings.map(({ key, value, isSet, default: defaultValue, defaultSource }) => [
    key,
    value,
    isSet ? "set" : (defaultSource ?? "default"),
    defaultValue,
  ]);
  output.print(`\n${table(["SETTING", "VALUE", "FROM", "DEFAULT"], settings)}`);
  return 0;
}

interface DescribedPartition extends PartitionDescription {
  /** The log start offset; `end` is the high watermark. */
  readonly start: number | undefined;
  readonly end: number | undefined;
  readonly pendingEnd: PendingEnd | undefined;
}

function withOffsets(
  partition: PartitionDescription,
  starts: readonly PartitionOffset[],
  ends: readonly PartitionOffset[],
): DescribedPartition {
  const at = (offsets: readonly PartitionOffset[]) => offsets.find((entry) => entry.partition === partition.partition);
  return { ...partition, start: at(starts)?.offset, end: at(ends)?.offset, pendingEnd: at(ends)?.pendingEnd };
}
