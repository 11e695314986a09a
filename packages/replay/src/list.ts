// Lists the replays of a state directory from their checkpoints. It needs no cluster.

import { DiskError } from "@varve/runtime";
import { loadCheckpoint, type RejectedRecord, type ReplayCounts } from "./checkpoint.ts";
import type { ReplayOptions } from "./context.ts";
import { ReplayError } from "./error.ts";
import { nodePorts } from "./node/ports.ts";
import type { Selection } from "./selection.ts";
import { type RangeSummary, summarize } from "./summary.ts";

/** A replay as of its last checkpoint. Those of Varve 0.5 and earlier lack `selection`, `target` and `savedAtMs`. */
export interface ListedReplay extends RangeSummary, Readonly<ReplayCounts> {
  /** A replay that is running is "unfinished" too. */
  readonly status: "unfinished" | "finished";
  /** The directory of the checkpoint. */
  readonly checkpoint: string;
  readonly selection: Selection | undefined;
  readonly target: string | undefined;
  readonly savedAtMs: number | undefined;
  readonly rejected: readonly RejectedRecord[];
  readonly warnings: readonly string[];
}

export interface UnreadableReplay {
  readonly status: "unreadable";
  readonly checkpoint: string;
  readonly error: string;
}

/** Lists the replays that have a checkpoint in a state directory: the latest first, and unreadable ones last. */
export async function listReplays(
  stateDirectory: string,
  { ports = nodePorts, signal }: Pick<ReplayOptions, "ports" | "signal"> = {},
): Promise<(ListedReplay | UnreadableReplay)[]> {
  const listed: ListedReplay[] = [];
  const unreadable: UnreadableReplay[] = [];
  for (const name of (await ports.listDirectory?.(stateDirectory)) ?? []) {
    signal?.throwIfAborted();
    const checkpoint = `${stateDirectory}/${name}`;
    try {
      const saved = await loadCheckpoint(ports, checkpoint);
      if (saved === undefined) continue;
      const { selection, targetLabel: target, savedAtMs, rejected = [], warnings = [] } = saved;
      const status = saved.isFinished ? "finished" : "unfinished";
      const progress = { ...summarize(selection, saved.range, saved.remaining), ...saved.counts, rejected, warnings };
      listed.push({ status, checkpoint, target, selection, savedAtMs, ...progress });
    } catch (error) {
      if (!(error instanceof ReplayError || error instanceof DiskError)) throw error;
      unreadable.push({ status: "unreadable", checkpoint, error: error.message });
    }
  }
  return [...listed.sort((one, other) => (other.savedAtMs ?? 0) - (one.savedAtMs ?? 0)), ...unreadable];
}
