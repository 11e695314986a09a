// Checks L2: every send that starts after the cluster has recovered succeeds.

import type { EventOf, HistoryEvent, Key } from "../support/workload/history.ts";
import type { Topics } from "./clients/topics.ts";

/** Errors caused by the client's own records. */
const oversizeErrors: readonly string[] = ["RECORD_LIST_TOO_LARGE", "MESSAGE_TOO_LARGE"];
/** Where a crash may lose acked batches, the producer's next batch can fail once with these. */
const sequenceErrors: readonly string[] = ["OUT_OF_ORDER_SEQUENCE_NUMBER", "UNKNOWN_PRODUCER_ID"];

/** Describes up to five sends that failed after recovery. */
export function failedSendsAfterRecovery(events: readonly HistoryEvent[], topics: Topics): readonly string[] {
  const restedAt = events.find(({ f }) => f === "rest")?.index ?? Number.POSITIVE_INFINITY;
  const begunAt = new Map<number | "nemesis", number>();
  const failures: string[] = [];
  for (const event of events) {
    if (event.type === "invoke") begunAt.set(event.process, event.index);
    if (event.f !== "send" || event.type === "invoke" || (begunAt.get(event.process) ?? 0) < restedAt) continue;
    for (const { key, value, error } of event.value) {
      const { topic } = topics.partitionOf(key);
      if (error === undefined || topic.plan.isRecreated || oversizeErrors.includes(error)) continue;
      const isSafe = event.acks === "all" && topic.plan.durability === "fsync" && !topic.plan.isAltered;
      if (sequenceErrors.includes(error) && (!isSafe || followsInDoubtBatch(event, key))) continue;
      failures.push(`value ${value} to ${topic.plan.name} failed with ${error} although all faults were healed`);
    }
  }
  return failures.slice(0, 5);
}

/**
 * Whether an oversized batch of the same send was rejected after an attempt with an unknown
 * outcome, which leaves the batches behind it in doubt too. This can happen after healing, because
 * corruption that is detected late still changes the leader.
 */
function followsInDoubtBatch(send: EventOf<"send">, key: Key): boolean {
  return send.value.some(
    (other) => other.key === key && other.outcome === "info" && oversizeErrors.includes(other.error ?? ""),
  );
}
