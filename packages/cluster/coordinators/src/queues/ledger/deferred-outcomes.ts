// Lets a queue coordinator serve before it has loaded its older results and errors (*outcomes*).
//
// They can be most of its log, and no running job needs them. So the load defers them, and a second pass
// replays them in the background. Until that ends, an old outcome can be neither read nor deleted, and its slot is
// not used again.

import { ClusterError } from "@varve/model";
import type { LoggedRecord } from "../../shard/index.ts";
import { holdsOutcome, type PartitionKey, type QueueRecord, queueCodec, slotOf } from "../coordinator/records.ts";
import type { ShardState } from "../coordinator/state.ts";
import { type Entry, ledgerBlockOf, readEntries } from "./entries.ts";
import type { LedgerPartition, LedgerState } from "./ledger-state.ts";
import { ledgerLimits } from "./limits.ts";

/** Defers an outcome, unless it is at the log's end, where callers are most likely to wait for it. */
export function deferOutcome(
  { ledger, slots }: ShardState,
  { key, value, timestamp, bytesLeft }: LoggedRecord,
): boolean {
  const slot = bytesLeft > ledgerLimits.promptLoadBytes ? slotOf(key) : undefined;
  if (slot === undefined || !holdsOutcome(value)) return false;
  slots.defer(slot);
  ledger.deferredUntilMs = Math.max(ledger.deferredUntilMs, timestamp);
  return true;
}

/** Replays a record in the second pass. @returns whether the load had deferred it. */
export function replayOutcome({ ledger, slots }: ShardState, record: LoggedRecord): boolean {
  if (!ledger.deferred.has(slotOf(record.key)) || !holdsOutcome(record.value)) return false;
  slots.replayDeferred(queueCodec.decode(record) as QueueRecord & { kind: "slot" });
  return true;
}

/** Whether a job may have an outcome that is not loaded yet. */
export function isDeferred(ledger: LedgerState, partition: LedgerPartition | undefined, entry?: Entry): boolean {
  if (ledger.deferred.size === 0 || entry?.ending === undefined || entry.endedMs > ledger.deferredUntilMs) return false;
  const mayHaveError = entry.ending !== "accepted" && entry.ending !== "deduplicated";
  return (entry.hasResult || mayHaveError) && !partition!.outcome.has(entry.offset);
}

/**
 * Checks that the outcomes of a partition's jobs from the offset `start` on can be deleted.
 * @throws {ClusterError} COORDINATOR_LOAD_IN_PROGRESS
 */
export function requireOutcomes(ledger: LedgerState, key: PartitionKey, start: number): void {
  const partition = ledger.deferred.size > 0 ? ledger.partition(key) : undefined;
  for (const index of partition?.blocks.keysFrom(ledgerBlockOf(start)) ?? [])
    for (const entry of readEntries(partition!.blocks.peek(index)!.bytes, index))
      if (entry.offset >= start && isDeferred(ledger, partition, entry)) throw outcomesLoading(key.groupId);
}

export function outcomesLoading(groupId: string): ClusterError {
  const message = `the coordinator of queue ${groupId} has restarted or moved, and is still loading older job results`;
  return new ClusterError("COORDINATOR_LOAD_IN_PROGRESS", message);
}
