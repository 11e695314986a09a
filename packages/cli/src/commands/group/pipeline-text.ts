// Formats the figures of a pipeline with state, for `group ls` and `group desc`.

import type { PipelineStatus, PipelineSummary } from "@varve/client";
import { sized, table } from "../../terminal/table.ts";

export const figureHeads: readonly string[] = ["STREAM TIME", "LATE", "ENTRIES", "STATE SIZE", "RESTORING"];

/** Formats a stream pipeline's statistics as table cells, one for each column of `figureHeads`. */
export function figureCells(figures: Partial<PipelineSummary> = {}): (string | number)[] {
  const { streamTimeMs, lateRecords, entries, stateBytes, restore } = figures;
  return [
    streamTimeMs === undefined ? "-" : new Date(streamTimeMs).toISOString(),
    lateRecords ?? "-",
    entries ?? "-",
    stateBytes === undefined ? "-" : sized(stateBytes),
    restore === undefined ? "-" : `${Math.floor((100 * restore.done) / Math.max(1, restore.total))}%`,
  ];
}

export function pipelineText(groupId: string, pipeline: PipelineStatus): string {
  if (pipeline.entries === undefined && pipeline.restore === undefined && !pipeline.hasMisplacedKeys)
    return `A pipeline that has reported no state in ${groupId}.changelog.`;
  const rows = pipeline.partitions.map((one) => [one.partition, ...figureCells(one)]);
  const lines = [
    `A pipeline with state in ${groupId}.changelog:`,
    table(["PARTITION", ...figureHeads], [...rows, ["all", ...figureCells(pipeline)]]),
  ];
  if (pipeline.hasMisplacedKeys)
    lines.push("warning: it has read keys outside their expected partitions; `varve cluster health` has the remedy");
  return lines.join("\n");
}
