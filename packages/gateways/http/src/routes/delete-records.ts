// POST /v1/topics/:topic/delete-records: previews or deletes the oldest records of partitions.

import { ClusterError, type LogPlace, type Offset } from "@varve/model";
import {
  array,
  boolean,
  deletedRecordsSchema,
  integer,
  object,
  partitionNumber,
  partitionNumbers,
  position,
  responses,
  textOr,
  topicParams,
} from "@varve/rest-api";
import { requirePermission } from "../admin/permissions.ts";
import type { App, AppContext } from "../context.ts";
import { HttpError } from "../problem.ts";
import { parsePlace } from "../records/positions.ts";

const offsets = array(object({ partition: partitionNumber, offset: integer(undefined, { minimum: 0 }) }));

const schema = {
  operationId: "deleteRecords",
  summary: "Delete the records before a position, including unfinished jobs",
  description:
    "To delete exactly what a dry run showed, send its offsets. A failed request is safe to repeat with them.",
  tags: ["topics"],
  params: topicParams,
  body: {
    ...object(
      { before: { ...textOr(object({ offsets: { ...offsets, minItems: 1 } })), description: position.description } },
      { partitions: partitionNumbers, dryRun: boolean("Changes nothing.", { default: false }) },
    ),
    examples: [{ before: "-7d", dryRun: true }],
  },
  response: responses({ 200: deletedRecordsSchema }),
};

export function deleteRecordsRoute(app: App, { gateway }: AppContext): void {
  app.post("/v1/topics/:topic/delete-records", { schema }, async ({ caller, params: { topic }, body }) => {
    const { before, dryRun } = body;
    if (!dryRun) requirePermission(caller, "delete", { type: "topic", name: topic });
    if (typeof before !== "string" && body.partitions !== undefined)
      throw new ClusterError("INVALID_REQUEST", "give either partitions or before.offsets, not both");
    const { admin } = await caller.client();
    const { signal } = caller;
    const partitions = typeof before === "string" ? body.partitions : before.offsets.map(({ partition }) => partition);
    if (partitions !== undefined && new Set(partitions).size < partitions.length)
      throw new ClusterError("INVALID_REQUEST", "a partition is listed twice");
    const starts = await admin.listOffsets(topic, "earliest", { partitions, signal });
    const offsetsAt = async (place: LogPlace): Promise<readonly (number | undefined)[]> => {
      if (typeof place === "object" && "offset" in place) return starts.map(() => place.offset);
      const listed = await admin.listOffsets(topic, place, { partitions: starts.map((one) => one.partition), signal });
      return listed.map(({ offset }) => offset);
    };
    // Read first, so that a record that arrives after the search for a time is not below the end.
    const ends = await offsetsAt("latest");
    const target = typeof before === "string" ? parsePlace("before", before, gateway.ports.clock.wallMs()) : before;
    const isOffset = typeof target === "object" && !("timestamp" in target);
    const wanted =
      typeof target === "object" && "offsets" in target
        ? target.offsets.map(({ offset }) => offset)
        : await offsetsAt(target);
    const plan = starts.map(({ partition, offset: startOffset = 0 }, at) => {
      const endOffset = ends[at]!;
      // No record is as late as the given time.
      const offset = Math.max(startOffset, wanted[at] ?? endOffset);
      if (offset <= endOffset || !isOffset)
        return { partition, startOffset, endOffset, offset: Math.min(offset, endOffset) };
      const detail = `${topic}-${partition} ends at offset ${endOffset}, before ${offset}; nothing was deleted`;
      throw new HttpError(400, "OFFSET_OUT_OF_RANGE", detail, { advice: "Give an earlier offset, or end." });
    });
    const deletions = plan
      .filter(({ offset, startOffset }) => offset > startOffset)
      .map(({ partition, offset }) => ({ partition, before: offset as Offset }));
    if (!dryRun) await admin.deleteRecords(topic, deletions, { signal });
    return { applied: !dryRun, partitions: plan };
  });
}
