// Handles DeleteRecords, up to the high watermark. Responds once the deletion is durable on the
// whole ISR, so that no later leader serves the records again.

import type { DeleteRecordsEntry, Outcome } from "@varve/api";
import { type Failure, failureOf, type Offset } from "@varve/model";
import { attempt } from "../calls/attempt.ts";
import type { BrokerContext } from "../context.ts";
import { internalTopicFailure, isInternal } from "../coordinators/internal-topic.ts";
import { readOnlyFailure } from "../local-logs/read-only.ts";
import { unknownEndFailure } from "../local-logs/unknown-end.ts";

/** How long DeleteRecords waits for followers. A slower one leaves the ISR or applies the deletion later. */
export const deletionMsMax = 30_000;

export function deleteRecords(
  context: BrokerContext,
  entries: readonly DeleteRecordsEntry[],
  signal: AbortSignal,
): Promise<readonly Outcome<Offset>[]> {
  return Promise.all(entries.map((entry) => deleteBelow(context, entry, signal)));
}

async function deleteBelow(
  context: BrokerContext,
  entry: DeleteRecordsEntry,
  signal: AbortSignal,
): Promise<Outcome<Offset>> {
  const led = context.partitions.led(entry.id, undefined);
  if (led.kind === "failed") return led;
  const { leadership, partition } = led;
  if (isInternal(context.metadata.image, partition.topicName))
    return { kind: "failed", failure: internalTopicFailure(partition.topicName) };
  const readOnly = readOnlyFailure(context.metadata.image, partition);
  if (readOnly !== undefined) return { kind: "failed", failure: readOnly };
  const before = entry.before ?? leadership.highWatermark;
  const unknown = unknownEndFailure(partition, leadership);
  if (
    unknown !== undefined &&
    (entry.before === undefined || (before > leadership.highWatermark && before <= partition.log.logEnd))
  ) {
    return { kind: "failed", failure: unknown };
  }
  if (before > leadership.highWatermark) {
    const message = `${partition.topicName}-${entry.id.partition}: asked to delete below ${before}, the high watermark is ${leadership.highWatermark}`;
    return { kind: "failed", failure: { code: "OFFSET_OUT_OF_RANGE", message } };
  }
  if (leadership.tooFewInSync !== undefined) return { kind: "failed", failure: leadership.tooFewInSync };
  const tier = context.tiering.leaderOf(entry.id);
  if (tier === undefined && partition.config["remote.storage.enable"]) {
    const message = `${partition.topicName}-${entry.id.partition} is being prepared for tiered storage`;
    return { kind: "failed", failure: { code: "OFFSET_NOT_AVAILABLE", message } };
  }
  try {
    // The manifest first: a local start beyond it would read as lost records.
    if (tier !== undefined) await tier.raiseStart(before);
    await partition.log.raiseLogStart(before);
    leadership.logStartRaised();
    const failure = await attempt(context.clock, deletionMsMax, signal, (within) => {
      const { promise, resolve } = Promise.withResolvers<Failure | undefined>();
      within.addEventListener("abort", leadership.whenDeleted(before, resolve), { once: true });
      return promise;
    });
    return failure === undefined ? { kind: "ok", value: partition.history.logStart } : { kind: "failed", failure };
  } catch (error) {
    return { kind: "failed", failure: failureOf(error) };
  }
}
