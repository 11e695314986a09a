// What a relay does before it sends: it fences its predecessor, and brings the tables and the log into agreement.
// It does so after every failure too, so no other code has to reason about an unknown outcome.

import type { Varve } from "@varve/client";
import { isLost } from "../base/log-entry.ts";
import type { Database } from "../database/database.ts";
import { requeueLostRows, settleStoredRows } from "./lost-records.ts";
import type { Markers, Stored } from "./markers.ts";
import { type RelayState, RelayStore, readState } from "./relay-store.ts";
import type { OutboxTables } from "./tables.ts";

export interface Term {
  readonly varve: Varve;
  readonly database: Database;
  readonly tables: OutboxTables;
  readonly tablesId: string;
  readonly markers: Markers;
  /** Aborts when this relay is no longer the active one. */
  readonly signal: AbortSignal;
  report(error: unknown): void;
}

const markersExpired =
  "the database has gone back further than the markers that the cluster keeps, so pending rows may have been sent already";

/**
 * Prepares a newly active relay: fences its predecessor, and brings the tables into agreement with the log.
 * @returns the store with which to send.
 */
export async function takeOver(term: Term): Promise<RelayStore> {
  const { varve, database, tables, markers, signal } = term;
  const fence = await markers.fence(signal);
  // The predecessor may change the tables until it is fenced, so they are read afterwards.
  const [state, topicId, { clusterId }] = await Promise.all([
    readState(database, tables, signal),
    markers.createTopic(signal),
    varve.admin.describeCluster({ signal }),
  ]);
  if (state.id !== term.tablesId) throw new Error("the tables have been created again; starting over");
  if (await isReplaced(term, state, { clusterId, topicId, fence }))
    throw new Error(
      `cluster ${clusterId} has been replaced by ${state.clusterId}, to which rows were sent since; ` +
        "connect to that one, or call outbox.resume(pool) to use this one",
    );

  const store = new RelayStore(database, tables, state, signal);
  const isNew = state.markerOffset === null;
  const isAnchored = isNew || (await hasAnchor(term, state, topicId));
  let hasGap = false;
  if (isAnchored) {
    for await (const marker of markers.between(state.markerOffset ?? undefined, fence, signal)) {
      if (marker.batch <= store.batch) continue;
      if (marker.batch > store.batch + 1) {
        hasGap = true;
        await store.stop(markersExpired);
      }
      await store.settle([marker], true);
    }
  }
  // A forced failover truncates each partition at another point, so a marker proves nothing about its records.
  if (hasGap || !isAnchored || (!isNew && state.clusterId !== clusterId)) {
    await settleStoredRows(varve, store);
    await requeueLostRows(varve, store, term.report);
  }
  await store.anchor(clusterId, topicId, fence);
  return store;
}

/** Whether the outbox has left this cluster for another, as after the promotion of a standby. */
async function isReplaced(
  { markers, signal }: Term,
  state: RelayState,
  { clusterId, topicId, fence }: { readonly clusterId: string; readonly topicId: string; readonly fence: Stored },
): Promise<boolean> {
  // `resume` clears the epoch, to accept any cluster.
  if (state.markerEpoch === null) return false;
  if (state.markerTopicId === topicId) return (fence.leaderEpoch ?? Number.POSITIVE_INFINITY) < state.markerEpoch;
  if (state.clusterId === clusterId) return false;
  // The successor had no copy of the marker topic, so epochs cannot be compared. A marker shows an earlier stay here.
  for await (const _ of markers.between(undefined, fence, signal)) return true;
  return false;
}

/**
 * Whether the outbox's marker topic, which lists the sent batches and has the id `topicId`, still holds the last
 * entry that the database's tables reflect.
 */
export async function hasAnchor(
  { varve, markers, signal }: Term,
  { markerTopicId, markerOffset, markerEpoch }: RelayState,
  topicId: string | undefined,
): Promise<boolean> {
  // `resume` clears the epoch, since the anchor may be another cluster's.
  if (markerTopicId !== topicId || markerOffset === null || markerEpoch === null) return false;
  return !(await isLost(varve, { topic: markers.topic, partition: 0, offset: markerOffset }, markerEpoch, signal));
}

/** Explains why the relay must not send after a loss of data, and the remedy. Undefined if nothing was lost. */
export function stopMessage({
  orphans,
  stopReason,
}: {
  orphans: number;
  stopReason: string | null;
}): string | undefined {
  const orphaned = `${orphans} rows were sent that this database does not know: it was restored, or a copy of it has a relay too`;
  const reasons = [...(orphans > 0 ? [orphaned] : []), ...(stopReason === null ? [] : [stopReason])];
  if (reasons.length === 0) return undefined;
  return `stopped: ${reasons.join("; ")}. Stop any relay of a copy, correct what depends on those rows, and then call outbox.resume(pool)`;
}
