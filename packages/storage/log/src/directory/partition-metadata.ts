// Reads and writes `partition.metadata`, Kafka's file with extra lines. A log's first sync writes it,
// and a directory without it is incomplete.

import { CorruptionError, encodeUtf8, type PartitionId } from "@varve/model";
import type { Disk } from "@varve/runtime";
import { replaceFile } from "../io/files.ts";
import { readTextFile } from "../io/text-file.ts";

export const partitionMetadataFile = "partition.metadata";

/**
 * Writes a log's partition.metadata, which is durable once the caller has synced the directory.
 * @param topicName only informs operators. Recovery does not know it.
 * @param incarnation the sequence number of the journal entry that created the log.
 */
export async function writePartitionMetadata(
  disk: Disk,
  directory: string,
  id: PartitionId,
  topicName: string | undefined,
  incarnation: number,
): Promise<void> {
  const lines = [
    "version: 0",
    `topic_id: ${id.topicId}`,
    `partition: ${id.partition}`,
    ...(topicName === undefined ? [] : [`topic_name: ${topicName}`]),
    `created_lsn: ${incarnation}`,
  ];
  await replaceFile(disk, `${directory}/${partitionMetadataFile}`, encodeUtf8(lines.join("\n")), true);
}

/**
 * Reads a log's incarnation from its partition.metadata: the sequence number of the journal entry that created the
 * log.
 * @returns undefined if the file is missing.
 * @throws {CorruptionError}
 */
export async function readPartitionMetadata(
  disk: Disk,
  directory: string,
  id: PartitionId,
): Promise<number | undefined> {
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
