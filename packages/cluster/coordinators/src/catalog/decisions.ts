// Decides writes to the catalog: those of callers, and those that expiry and fencing call for.

import type {
  CatalogAttempt,
  CatalogChange,
  CatalogEntry,
  CatalogTable,
  CatalogUpdate,
  CatalogWriteResult,
} from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { ClusterError } from "@varve/model";
import type { MemoryGate } from "@varve/runtime";
import { entryBytes } from "./keys.ts";
import { sweepBytesTarget, sweepEntriesMax, tablesMax } from "./limits.ts";
import { memoryRejection } from "./memory.ts";
import { isLive } from "./owners.ts";
import type { CatalogRecord } from "./records.ts";
import { type CatalogState, slotKey, tableOf } from "./state.ts";

export interface DecisionContext {
  readonly image: MetadataImage;
  readonly nowMs: number;
  readonly memory?: MemoryGate | undefined;
  /** The version that the write which is being decided gets. */
  readonly version: number;
}

/** Changes to one table that commit together. */
export interface TableWrite {
  readonly table: string;
  readonly version: number;
  readonly updates: readonly CatalogUpdate[];
}

export interface WriteDecision {
  readonly write?: TableWrite;
  readonly receipt?: CatalogRecord;
  readonly response: CatalogWriteResult | ClusterError;
}

/**
 * Decides a catalog write: checks its conditions and limits, and returns its records.
 * @param changes have passed `checkCatalogWrite`.
 */
export function decideWrite(
  state: CatalogState,
  table: CatalogTable,
  changes: readonly CatalogChange[],
  { image, version, memory }: DecisionContext,
): WriteDecision {
  const stored = tableOf(state, table.name);
  for (const { key, ifVersion } of changes) {
    const current = stored.get(key);
    if (ifVersion !== undefined && ifVersion !== (current?.version ?? 0))
      return { response: { kind: "conflict", key, current } };
  }
  const updates: CatalogUpdate[] = [];
  for (const change of changes) {
    const { key } = change;
    if (change.kind === "put") {
      const { expiresAtMs, owner } = change;
      if (owner !== undefined && !isLive(image, owner)) {
        const message = `${table.name}: broker ${owner.nodeId} cannot own an entry, since it was fenced`;
        return { response: new ClusterError("STALE_BROKER_EPOCH", message) };
      }
      // The caller's buffer may be pooled, or part of a larger message.
      const entry = { key, value: new Uint8Array(change.value), version, expiresAtMs, owner };
      updates.push({ key, version, entry, cause: "write" });
    } else if (change.kind === "delete" && stored.get(key) !== undefined) {
      updates.push({ key, version, entry: undefined, cause: "write" });
    }
  }
  const problem = capacityProblem(state, table, updates);
  if (problem !== undefined) return { response: new ClusterError("POLICY_VIOLATION", `${table.name}: ${problem}`) };
  const rejection = memory && memoryRejection(memory, table.name, stored, updates);
  if (rejection !== undefined) return { response: new ClusterError(rejection.code, rejection.message) };
  return { write: { table: table.name, version, updates }, response: { kind: "written", version } };
}

/**
 * Returns the record that stores the limits which a write declares, if they have changed. It is separate from the
 * write, since a full table gets only writes that it rejects.
 */
export function decideLimits(
  state: CatalogState,
  { name, entriesMax, bytesMax }: CatalogTable,
  { write }: WriteDecision,
): CatalogRecord[] {
  const { limits } = tableOf(state, name);
  const isStored = limits?.entriesMax === entriesMax && limits.bytesMax === bytesMax;
  const exists = write !== undefined || state.tables.has(name);
  if (isStored || !exists) return [];
  return [{ kind: "limits", key: { table: name }, value: { entriesMax, bytesMax } }];
}

/**
 * Returns why a write does not fit into its table, or undefined if it fits. A table that is above a lowered limit
 * still accepts the writes that do not grow it.
 */
function capacityProblem(
  state: CatalogState,
  { name, entriesMax, bytesMax }: CatalogTable,
  updates: readonly CatalogUpdate[],
): string | undefined {
  if (!state.tables.has(name) && state.tables.size >= tablesMax)
    return `the catalog shard has ${tablesMax} tables, which is the limit`;
  const stored = tableOf(state, name);
  let { size, bytes } = stored;
  for (const { key, entry } of updates) {
    const before = stored.get(key);
    size += (entry ? 1 : 0) - (before ? 1 : 0);
    bytes += (entry ? entryBytes(entry) : 0) - (before ? entryBytes(before) : 0);
  }
  if (size > Math.max(entriesMax, stored.size)) return `the limit of ${entriesMax} entries per shard is reached`;
  if (bytes > Math.max(bytesMax, stored.bytes)) return `the limit of ${bytesMax} bytes per shard is reached`;
  return undefined;
}

/** Deduplicates retries of a catalog write: runs `decide` unless an earlier attempt at the same write was applied. */
export function decideAttempt(
  state: CatalogState,
  attempt: CatalogAttempt,
  decide: () => WriteDecision,
): WriteDecision {
  const { nodeId, slot, brokerEpoch, sequence, firstSequence } = attempt;
  const last = state.receipts.get(slotKey(attempt));
  if (last !== undefined && last.brokerEpoch >= brokerEpoch) {
    if (last.brokerEpoch > brokerEpoch || last.sequence > sequence) {
      const message = `broker ${nodeId} has sent a later write; is a second process using node.id=${nodeId}?`;
      return { response: new ClusterError("OUT_OF_ORDER_SEQUENCE_NUMBER", message) };
    }
    if (last.version > 0 && last.sequence >= firstSequence)
      return { response: { kind: "written", version: last.version } };
  }
  const decision = decide();
  // A rejected retry needs a receipt too: the earlier attempt may still be on its way here.
  if (decision.write === undefined && firstSequence === sequence) return decision;
  const value = { brokerEpoch, sequence, version: decision.write?.version ?? 0 };
  return { ...decision, receipt: { kind: "receipt", key: { nodeId, slot }, value } };
}

/**
 * Decides one bounded write that deletes a table's expired entries, and deletes or releases those whose owning
 * broker is fenced. Undefined if there are none.
 */
export function decideSweep(
  state: CatalogState,
  table: string,
  { image, nowMs, version }: DecisionContext,
): TableWrite | undefined {
  const stored = tableOf(state, table);
  const updates = new Map<string, CatalogUpdate>();
  let bytes = 0;
  const hasCapacity = () => updates.size < sweepEntriesMax && bytes < sweepBytesTarget;
  const add = (key: string, entry: CatalogEntry | undefined, cause: CatalogUpdate["cause"]) => {
    updates.set(key, { key, version, entry, cause });
    bytes += entryBytes(entry ?? { key });
  };
  for (const entry of stored.ownedBy((owner) => !isLive(image, owner))) {
    if (!hasCapacity()) break;
    const released = { ...entry, version, owner: undefined, releasedAtMs: nowMs };
    add(entry.key, entry.owner?.onFenced === "release" ? released : undefined, "fencing");
  }
  for (const { key } of stored.expired(nowMs)) {
    if (!hasCapacity()) break;
    if (!updates.has(key)) add(key, undefined, "expiry");
  }
  return updates.size === 0 ? undefined : { table, version, updates: [...updates.values()] };
}

export function recordsOf({ table, version, updates }: TableWrite): CatalogRecord[] {
  const records = updates.map(
    ({ key, entry }): CatalogRecord => ({ kind: "entry", key: { table, key }, value: entry ?? null }),
  );
  if (updates.every(({ entry }) => entry === undefined))
    records.push({ kind: "revision", key: { table }, value: { version } });
  return records;
}
