// Fills the log of a topic that is being restored, on its leader.

import type { BatchRestore } from "@varve/api";
import { joinBytes, type Offset } from "@varve/model";
import type { Partition } from "@varve/partition";
import type { BrokerContext } from "../context.ts";
import { fail, LogCopy } from "../log-copy.ts";

const firstHalves = new WeakMap<Partition, Uint8Array>();

export async function restoreBatches(
  context: BrokerContext,
  request: BatchRestore,
  signal: AbortSignal,
): Promise<Offset> {
  const { id, restoreId, startOffset, previousEndOffset } = request;
  const partition = context.partitions.get(id) ?? fail(context.partitions.missing(id));
  const problem = () =>
    restoreId !== "" && partition.config["restore.id"] === restoreId
      ? undefined
      : "it is not being restored from this backup";
  const copy = new LogCopy(context, partition, problem, signal);
  copy.check();
  if (previousEndOffset !== undefined && partition.log.logEnd < previousEndOffset) {
    const message = `${partition.topicName}-${id.partition} has lost restored records that were not committed yet`;
    fail({ code: "OFFSET_OUT_OF_RANGE", message });
  }
  await copy.append(wholeBatches(partition, request));
  const { logEnd } = partition.log;
  if (startOffset === undefined) {
    await copy.commit(previousEndOffset);
    return logEnd;
  }
  if (startOffset > logEnd) copy.reject(`its log ends at ${logEnd}, before its start ${startOffset}`);
  // A transaction that was open at the backup's end offsets had no commit decision, so it has committed nowhere.
  await copy.detach();
  await copy.raiseStart(startOffset);
  await copy.whenDeleted(startOffset);
  return copy.commit();
}

/**
 * Returns the batches that a restore request appends. A very large batch arrives in two requests,
 * so its first half is kept until the second.
 */
function wholeBatches(partition: Partition, { batches, half }: BatchRestore): Uint8Array {
  const first = firstHalves.get(partition);
  if (half === 1) firstHalves.set(partition, new Uint8Array(batches));
  else firstHalves.delete(partition);
  if (half !== 2) return half === 1 ? new Uint8Array(0) : batches;
  return joinBytes([
    first ?? fail({ code: "NOT_LEADER_OR_FOLLOWER", message: "the first half of a batch is lost" }),
    batches,
  ]);
}
