// The rows of a join's table, and the earlier versions that a record from further back in time may still need.
// The versions of a key are numbered in the order in which they ended, and each is due when it ended.

import { bisect } from "@varve/model";
import type { RecordJson } from "../../base/records/consumer-record.ts";
import { dueOf, entryOf, jsonOf, never } from "../stores/entry.ts";
import type { Arrival } from "../tasks/operator.ts";
import type { PartitionState } from "../tasks/partition-state.ts";

/**
 * How long a stream-table join with repartitioning keeps the tombstone of a deleted table row. An
 * older row with that key may still arrive from another input partition, and would otherwise undo the
 * deletion.
 */
const deletionMs = 86_400_000;

export interface StoredRow extends RecordJson {
  /**
   * Which scan of the table's topic stored this row, counting from 1. A join rescans the topic if it
   * may have missed a tombstone, and then ignores rows of earlier scans. Undefined for a repartitioned
   * table, which is scanned only once.
   */
  readonly pass?: number | undefined;
  /** The event time from which this row of a join's table applies. Default: its record's timestamp. */
  readonly sinceMs?: number | undefined;
}

export function sinceOf({ sinceMs, timestamp }: StoredRow): number {
  return sinceMs ?? timestamp;
}

/**
 * Returns the latest stored record for a key of a join's table. In a repartitioned table, that may be a
 * tombstone.
 */
export function lastRecordOf(state: PartitionState, key: string): StoredRow | undefined {
  return parseRow(state, state.get(`k${key}`));
}

export function latestRow({ state, firstInputOffset }: Arrival, key: string): StoredRow | undefined {
  const row = lastRecordOf(state, key);
  const { pass, passEnd = 0 } = state.header.table ?? {};
  return row?.value === null || (row?.pass !== pass && firstInputOffset >= passEnd) ? undefined : row;
}

/**
 * Returns the version of a table row that was valid at the event time `timeMs`, for a join. If no
 * version that old is stored, returns the oldest one that is.
 */
export function rowAt(arrival: Arrival, key: string, timeMs: number): StoredRow | undefined {
  const { state } = arrival;
  const count = state.get(`n${key}`);
  if (count === undefined || dueOf(count) <= timeMs) return latestRow(arrival, key);
  const low = bisect(0, Number(jsonOf(count)) - 1, (at) => {
    const version = state.get(`v${at} ${key}`);
    return version === undefined || dueOf(version) <= timeMs;
  });
  const version = state.get(`v${low} ${key}`);
  return version === undefined ? latestRow(arrival, key) : parseRow(state, version);
}

/**
 * Before a table row is replaced, saves it (or its absence) as the version that was valid until
 * `endMs`. Stream records that arrive out of order are joined with such versions.
 */
export function keepVersion(arrival: Arrival, key: string, endMs: number): void {
  const { state, raw } = arrival;
  const row = latestRow(arrival, key);
  const count = state.get(`n${key}`);
  const isReadAgain = row?.offset === raw.offset && row.partition === raw.partition;
  const dueMs = count === undefined ? endMs : Math.max(endMs, dueOf(count));
  if (isReadAgain || dueMs <= state.header.closedMs || (row === undefined && count === undefined)) return;
  const index = count === undefined ? 0 : Number(jsonOf(count));
  state.put(`v${index} ${key}`, entryOf(JSON.stringify(row ?? null), dueMs));
  state.put(`n${key}`, entryOf(`${index + 1}`, dueMs));
}

export function putRow({ state, raw, groupKey }: Arrival, key: string, sinceMs: number): void {
  if (raw.value === null && groupKey === undefined) return state.put(`k${key}`, null);
  const row: StoredRow = {
    ...raw.toJSON(),
    pass: state.header.table?.pass,
    ...(sinceMs !== raw.timestamp && { sinceMs }),
  };
  state.put(`k${key}`, entryOf(JSON.stringify(row), raw.value === null ? sinceMs + deletionMs : never));
}

function parseRow({ header }: PartitionState, entry: string | undefined): StoredRow | undefined {
  const row = entry === undefined ? null : (JSON.parse(jsonOf(entry)) as StoredRow | null);
  return row !== null && (row.pass ?? 0) >= (header.table?.passMin ?? 0) ? row : undefined;
}
