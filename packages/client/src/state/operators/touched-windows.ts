// Caches the strings of the time windows that the open transaction has touched. Building, hashing and
// parsing them for each record would cost more than the aggregation itself.

import { type Entry, entryOf } from "../stores/entry.ts";
import type { PartitionState } from "../tasks/partition-state.ts";
import type { FoldedResult, WindowBounds } from "./folder.ts";

/** What all keys share in one window. */
interface TouchedWindow {
  readonly bounds: WindowBounds;
  readonly idPrefix: string;
  readonly entryPrefix: string;
  readonly keys: Map<string, TouchedKey>;
}

/** One key in one window. */
export interface TouchedKey {
  readonly window: TouchedWindow;
  /** The key of the entry in the state. */
  readonly id: string;
  /** The entry that was written last. The state may hold another one, after a failed attempt. */
  entry: Entry | undefined;
  /** The value within `entry`. */
  json: string | undefined;
  /** The update that waits for the commit. */
  update: FoldedResult | undefined;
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
