// Finds how far a key's former partition must be finished, where less than its growth point will do.

import type { Offset } from "@varve/model";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { listPositions } from "../../connection/routing/list-positions.ts";
import type { ConsumedBatch } from "./consumed-batch.ts";
import type { Assignment } from "./consumer-options.ts";
import type { TopicPlace } from "./growth-gate.ts";

export type OpenReader = (
  assignment: Assignment,
  limits: { readonly partitionMaxBytes: number },
) => {
  take(loop: undefined, signal: AbortSignal): Promise<ConsumedBatch | undefined>;
  close(): void;
};

const probeMsMax = 5_000;
const probeBytesMax = 65_536;

/**
 * Returns the offset up to which the partition must be finished: its point, or its log's end if that is lower, or
 * `from` if no record lies between the two.
 * @param open undefined if the caller reads the partition itself. It may then hold records that the log has deleted.
 */
export function probeFormerEnd(
  context: ClientContext,
  { topic, partition, end: point }: TopicPlace,
  from: number,
  open: OpenReader | undefined,
  ending: AbortSignal,
): Promise<number> {
  return withDeadline(context.ports.clock, probeMsMax, "reading a former partition", ending, async (signal) => {
    const offsetAt = async (position: "earliest" | "latest") =>
      (await listPositions(context, [{ topic, partition, position }], signal))[0]!.offset!;
    const { isMirrored } = await context.metadata.resolveFresh(topic, signal);
    // A mirror may not have copied up to the point yet.
    const end = isMirrored ? point : Math.min(point, await offsetAt("latest"));
    if (open === undefined) return end;
    let offset = Math.max(from, await offsetAt("earliest")) as Offset;
    const reader = open({ topic, partition, from: { offset } }, { partitionMaxBytes: probeBytesMax });
    try {
      while (offset < end) {
        const batch = (await reader.take(undefined, signal))!;
        const [record] = batch;
        if (record !== undefined && record.offset < end) return end;
        offset = batch.nextOffset;
      }
      return from;
    } finally {
      reader.close();
    }
  });
}
