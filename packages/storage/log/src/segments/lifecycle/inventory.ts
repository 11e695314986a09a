// Lists a partition directory's segments and snapshots, and loads its checkpoints.

import { readSideFile, temporarySuffix, unlinkIfExists } from "../../io/files.ts";
import { decodeEpochs, type EpochStart, epochCheckpointBytesMax } from "../../layout/epochs.ts";
import {
  cleanerCheckpointName,
  cleanerKeysName,
  cleanerSupersededName,
  epochCheckpointName,
  parseSegmentName,
  repairCopySuffix,
  segmentPath,
  truncationCopySuffix,
  writeTimesName,
} from "../../layout/names.ts";
import { decodeWriteTimes, type WriteTime, writeTimesBytesMax } from "../../layout/write-times.ts";
import { CleanerState } from "../state/cleaner-state.ts";
import type { SegmentContext } from "../state/context.ts";
import type { FoundSegment } from "../state/segment.ts";
import { finishMerge } from "./recover-compaction.ts";

const fixedNames = [epochCheckpointName, cleanerCheckpointName, cleanerKeysName, cleanerSupersededName, writeTimesName];

export interface Inventory {
  /** The segment files in the log's directory, in offset order. */
  readonly segments: readonly FoundSegment[];
  /** The offsets of the producer snapshots in the log's directory, ascending. */
  readonly snapshots: readonly number[];
  /** The leader epochs in the log's checkpoint. Undefined if that is missing or corrupt. */
  readonly epochs: readonly EpochStart[] | undefined;
  readonly cleaner: CleanerState;
  readonly writeTimes: readonly WriteTime[];
}

/**
 * Lists the files of a log's directory, and deletes leftover temporary ones.
 * @throws {DiskError} not-found if the directory is missing.
 */
export async function takeInventory(context: SegmentContext, directory: string): Promise<Inventory> {
  const { ports, files } = context;
  const { disk } = ports;
  const cleaner = new CleanerState(context, directory);
  const segments: FoundSegment[] = [];
  const snapshots: number[] = [];
  let writeTimes: Uint8Array | undefined;
  for (const name of await disk.list(directory)) {
    const suffix = [temporarySuffix, truncationCopySuffix, repairCopySuffix].find((one) => name.endsWith(one));
    const finalName = suffix === undefined ? name : name.slice(0, -suffix.length);
    const parsed = parseSegmentName(finalName);
    if (name !== finalName && (parsed !== undefined || fixedNames.includes(finalName))) {
      await unlinkIfExists(disk, `${directory}/${name}`);
    } else if (parsed?.suffix === "log") {
      segments.push({ base: parsed.offset, bytes: await files.size(segmentPath(directory, parsed.offset, "log")) });
    } else if (parsed?.suffix === "snapshot") {
      snapshots.push(parsed.offset);
    } else if (name === cleanerCheckpointName) {
      await cleaner.load();
    } else if (name === writeTimesName) {
      writeTimes = await readSideFile(disk, `${directory}/${name}`, writeTimesBytesMax);
    }
  }
  const checkpoint = await readSideFile(disk, `${directory}/${epochCheckpointName}`, epochCheckpointBytesMax);
  return {
    cleaner,
    writeTimes: decodeWriteTimes(writeTimes, ports.compression),
    segments: await finishMerge(context, directory, segments, cleaner.checkpoint),
    snapshots,
    epochs: checkpoint === undefined ? undefined : decodeEpochs(checkpoint),
  };
}
