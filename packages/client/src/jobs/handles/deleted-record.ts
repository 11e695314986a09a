// Identifies a job by its dead letter, once its record is deleted and the log cannot show whether a failover to a
// mirror lost it.

import type { ClientContext } from "../../connection/client-context.ts";
import { listPositions } from "../../connection/routing/list-positions.ts";
import { findLetter } from "./job-actions.ts";
import type { SavedJobRef } from "./job-status.ts";

/**
 * Whether a job lives on only in the dead-letter topic: its original record is deleted, and a dead
 * letter names that record's position and timestamp.
 */
export async function survivesAsLetter(
  context: ClientContext,
  groupId: string,
  { topic, partition, offset, timestamp }: SavedJobRef,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const list = (within: AbortSignal) => listPositions(context, [{ topic, partition, position: "earliest" }], within);
  const [start] = await context.brokers.retry(`looking up the start of ${topic}`, list, signal);
  if (offset >= start!.offset!) return false;
  const letter = await findLetter(context, groupId, { topic, partition, offset }, signal);
  return letter?.record.header("varve.dlq.timestamp") === String(timestamp);
}
