// Caches the strings of the time windows that the open transaction has touched. Building, hashing and
// parsing them for each record would cost more than the aggregation itself.

import { type Entry, entryOf } from "../stores/entry.ts";
import type { PartitionState } from "../tasks/partition-state.ts";
import type { AggregateResult, WindowBounds } from "./aggregator.ts";

/**
 * The cached data of a time window that the open transaction has used: its bounds, the prefixes of its
 * keys and values in the state store, and the aggregate of each record key seen in it.
 */
interface TouchedWindow {
  readonly bounds: WindowBounds;
  readonly idPrefix: string;
  readonly entryPrefix: string;
  readonly keys: Map<string, TouchedKey>;
}

/** The cached state of one key in one time window, for the open transaction. */
export interface TouchedKey {
  readonly window: TouchedWindow;
  /**
   * The key under which the state store holds this aggregate: the window's prefix, followed by the
   * record key.
   */
  readonly id: string;
  /**
   * The state store value last written for this record key and window: the window's end time, followed
   * by the aggregate's JSON. While the store still has this value, the `json` field can be used
   * without extracting it again.
   */
  entry: Entry | undefined;
  /** The JSON of the aggregate value that was last written for this key and window. */
  json: string | undefined;
  /** The result for this key and window that will be emitted just before the commit. */
  update: AggregateResult | undefined;
}

export function touchWindow(state: PartitionState, startMs: number, endMs: number, key: string): TouchedKey {
  state.operatorCache ??= new Map();
  const windows = state.operatorCache as Map<number, TouchedWindow>;
  let window = windows.get(startMs);
  if (window === undefined) {
    window = { bounds: { startMs, endMs }, idPrefix: `w${startMs} `, entryPrefix: entryOf("", endMs), keys: new Map() };
    windows.set(startMs, window);
  }
  let touched = window.keys.get(key);
  if (touched === undefined) {
    touched = { window, id: window.idPrefix + key, entry: undefined, json: undefined, update: undefined };
    window.keys.set(key, touched);
  }
  return touched;
}
