// Reads and writes `partition.metadata`, Kafka's file with extra lines. It is created last, so its
// absence marks an incomplete directory.

import { CorruptionError, type PartitionId } from "@varve/model";
import type { Disk } from "@varve/runtime";
import { readTextFile, replaceTextFile } from "../io/text-file.ts";

export const partitionMetadataFile = "partition.metadata";

/**
 * Also makes the directory's other entries durable.
 * @param incarnation the LSN of the `create` frame.
 */
export async function writePartitionMetadata(
  disk: Disk,
  directory: string,
  id: PartitionId,
  topicName: string,
  incarnation: number,
): Promise<void> {
  const lines = [
    "version: 0",
    `topic_id: ${id.topicId}`,
    `partition: ${id.partition}`,
    `topic_name: ${topicName}`,
    `created_lsn: ${incarnation}`,
  ];
  await replaceTextFile(disk, `${directory}/${partitionMetadataFile}`, lines.join("\n"));
}

/**
 * @returns the incarnation; undefined if the file is missing.
 * @throws {CorruptionError}
 */
export async function readPartitionMetadata(disk: Disk, directory: string, id: PartitionId): Promise<number | undefined> {
  const path = `${directory}/${partitionMetadataFile}`;
  const text = await readTextFile(disk, path);
  if (text === undefined) return undefined;
  const values = new Map(text.split("\n").map((line) => [line.split(": ")[0] ?? "", line.split(": ")[1] ?? ""]));
  const incarnation = Number(values.get("created_lsn") ?? "");
  if (
    values.get("topic_id") !== id.topicId ||
    values.get("partition") !== String(id.partition) ||
    !Number.isSafeInteger(incarnation) ||
    incarnation < 1
  ) {
    throw new CorruptionError(path, 0, "the file is corrupt; correct its topic_id, partition and created_lsn manually");
  }
  return incarnation;
}
