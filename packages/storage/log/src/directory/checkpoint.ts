// Reads and writes the checkpoint files: Kafka's text format with extra columns (hence version 1)
// and a checksum, since a wrong recovery point would truncate acked data. Format:
// docs/formats/data-directory.md.

import {
  type Compression,
  CorruptionError,
  encodeUtf8,
  type Generation,
  type Offset,
  type PartitionId,
  partitionKey,
  toTopicId,
} from "@varve/model";
import { type Clock, type Disk, forEachInSlices } from "@varve/runtime";
import { readTextFile, replaceTextFile } from "../io/text-file.ts";
import type { RecoveryPoint } from "../journal/frame.ts";

export const recoveryPointFile = "recovery-point-offset-checkpoint";
export const logStartFile = "log-start-offset-checkpoint";

/** The content of the recovery point checkpoint. */
export interface RecoveryCheckpoint {
  /** Identifies the broker process that writes the journal after this checkpoint. */
  readonly generation: Generation;
  /**
   * The lowest journal sequence number (LSN) that recovery still needs. All journal entries (frames) below it are
   * obsolete, and no new one is numbered below it.
   */
  readonly floorLsn: number;
  readonly recoveryPoints: ReadonlyMap<string, PartitionRecoveryPoint>;
}

export interface PartitionRecoveryPoint extends RecoveryPoint {
  readonly id: PartitionId;
}

/** A log start offset, with the journal sequence number (LSN) as of which it holds. */
export interface LogStartPoint {
  readonly id: PartitionId;
  readonly offset: Offset;
  readonly lsn: number;
}

interface WritePorts {
  readonly clock: Clock;
  readonly disk: Disk;
}

export function render(
  version: number,
  head: readonly string[],
  lines: readonly string[],
  compression: Compression,
): string {
  const body = `${[String(version), String(lines.length), ...head, ...lines].join("\n")}\n`;
  return `${body}crc32c ${compression.crc32c(encodeUtf8(body)).toString(16).padStart(8, "0")}\n`;
}

interface Parsed {
  readonly head: readonly number[];
  readonly rows: readonly { readonly id: PartitionId; readonly numbers: readonly number[] }[];
}

/**
 * Parses a checkpoint file.
 * @throws {CorruptionError} unless `text` is intact output of `render`.
 */
export function parse(
  path: string,
  text: string,
  columns: { readonly head: number; readonly row: number },
  compression: Compression,
): Parsed {
  const fail = (problem: string): never => {
    throw new CorruptionError(path, 0, problem);
  };
  const lines = text.split("\n");
  const checksumLine = lines.at(-2) ?? "";
  const body = text.slice(0, Math.max(0, text.length - checksumLine.length - 1));
  const checksum = compression.crc32c(encodeUtf8(body)).toString(16).padStart(8, "0");
  if (lines.at(-1) !== "" || checksumLine !== `crc32c ${checksum}`) fail("the checkpoint does not match its checksum");
  if (lines[0] !== "1") fail(`the checkpoint has version ${JSON.stringify(lines[0])}; only version 1 is supported`);
  const headLines = columns.head > 0 ? 1 : 0;
  const content = lines.slice(2, -2);
  if (content.length !== headLines + Number(lines[1]))
    fail(`the checkpoint declares ${lines[1]} lines but has ${content.length - headLines}`);
  const numbersOf = (words: readonly string[], count: number): readonly number[] => {
    const numbers = words.map(Number);
    if (numbers.length !== count || !numbers.every((number) => Number.isSafeInteger(number) && number >= 0))
      fail(`"${words.join(" ")}" is not ${count} numbers`);
    return numbers;
  };
  return {
    head: headLines === 0 ? [] : numbersOf(content[0]!.split(" "), columns.head),
    rows: content.slice(headLines).map((line) => {
      const [topicId, ...words] = line.split(" ");
      const [partition, ...numbers] = numbersOf(words, columns.row + 1);
      return { id: { topicId: toTopicId(topicId ?? ""), partition: partition! }, numbers };
    }),
  };
}

/** Writes the checkpoint of all logs' recovery points. It is durable when this resolves. */
export async function writeRecoveryPoints(
  { clock, disk }: WritePorts,
  points: RecoveryCheckpoint,
  compression: Compression,
): Promise<void> {
  const { generation, floorLsn } = points;
  const lines: string[] = [];
  await forEachInSlices(clock, points.recoveryPoints.values(), ({ id, position, coveredLsn }) => {
    lines.push([id.topicId, id.partition, position.offset, position.segmentBase, position.bytes, coveredLsn].join(" "));
  });
  await replaceTextFile(
    disk,
    recoveryPointFile,
    render(1, [`${generation.number} ${generation.salt} ${floorLsn}`], lines, compression),
  );
}

/**
 * Reads the checkpoint of recovery points.
 * @returns undefined if the file is missing.
 * @throws {CorruptionError}
 */
export async function readRecoveryPoints(
  disk: Disk,
  compression: Compression,
): Promise<RecoveryCheckpoint | undefined> {
  const text = await readTextFile(disk, recoveryPointFile);
  if (text === undefined) return undefined;
  const { head, rows } = parse(recoveryPointFile, text, { head: 3, row: 4 }, compression);
  const recoveryPoints = rows.map(
    ({ id, numbers: [offset, segmentBase, bytes, coveredLsn] }): [string, PartitionRecoveryPoint] => [
      partitionKey(id),
      {
        id,
        position: { offset: offset as Offset, segmentBase: segmentBase as Offset, bytes: bytes! },
        coveredLsn: coveredLsn!,
      },
    ],
  );
  return {
    generation: { number: head[0]!, salt: head[1]! },
    floorLsn: head[2]!,
    recoveryPoints: new Map(recoveryPoints),
  };
}

/** Writes the checkpoint of log start offsets. It is durable when this resolves. */
export async function writeLogStarts(
  { clock, disk }: WritePorts,
  starts: Iterable<LogStartPoint>,
  compression: Compression,
): Promise<void> {
  const lines: string[] = [];
  await forEachInSlices(clock, starts, ({ id, offset, lsn }) => {
    lines.push([id.topicId, id.partition, offset, lsn].join(" "));
  });
  await replaceTextFile(disk, logStartFile, render(1, [], lines, compression));
}

/**
 * Reads the checkpoint of log start offsets.
 * @returns an empty map if the file is missing.
 * @throws {CorruptionError}
 */
export async function readLogStarts(disk: Disk, compression: Compression): Promise<ReadonlyMap<string, LogStartPoint>> {
  const text = await readTextFile(disk, logStartFile);
  if (text === undefined) return new Map();
  const { rows } = parse(logStartFile, text, { head: 0, row: 2 }, compression);
  return new Map(
    rows.map(({ id, numbers: [offset, lsn] }) => [partitionKey(id), { id, offset: offset as Offset, lsn: lsn! }]),
  );
}
