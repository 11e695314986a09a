// Restarts a voter whose store is corrupt with an empty log, which the leader refills. If the slots
// are intact, it keeps its term, vote and acknowledged log end (`HardState.lostEnd`). Otherwise it
// starts blank and queries its peers (`Persisted.isBlank`). A sole voter cannot recover this way.

import { type Compression, CorruptionError } from "@varve/model";
import type { KeyValueStore } from "@varve/runtime";
import { createQuarantine } from "./quarantine.ts";
import type { StorePorts } from "./recovery.ts";
import { everyKey, type QuorumStoreOptions, type Recovered, recoveredBlank } from "./recovery.ts";
import type { SlotPair } from "./slots.ts";
import { decodeValue, encodeState, encodeValue, stateKey } from "./stored-values.ts";

/** The facts about a Raft store that are checked against the two slot files, which record its last synced batch. */
interface StoreSummary {
  readonly isEmpty: boolean;
  readonly lastBatch: number;
}

/**
 * Durably records that the Raft log is lost, and computes the state to restart from.
 * @param corrupt undefined if the store cannot be opened.
 * @returns the state for a new store, and where to move the corrupt one first (undefined if it is empty).
 */
export async function resetAfterCorruption(
  { disk, compression }: StorePorts,
  corrupt: KeyValueStore | undefined,
  slots: SlotPair,
  options: QuorumStoreOptions,
): Promise<{ readonly recovered: Recovered; readonly target: string | undefined }> {
  const target = await createQuarantine(disk, options);
  const summary = corrupt && (await summarize(corrupt, compression));
  const fromSlots = summary && recoverFromSlots(slots, summary, options, compression);
  // Erase before moving the store: next to an empty one, these slots would be trusted.
  if (fromSlots === undefined) await slots.erase();
  return {
    recovered: fromSlots ?? recoveredBlank(options.bootstrap),
    target: summary?.isEmpty === true ? undefined : target,
  };
}

/**
 * Builds an empty Raft log with the term and vote from the two small files (slots) that separately record the
 * store's last synced state. Undefined if those may be out of date.
 */
function recoverFromSlots(
  { newest, isComplete }: SlotPair,
  { lastBatch }: StoreSummary,
  { bootstrap }: QuorumStoreOptions,
  compression: Pick<Compression, "crc32c">,
): Recovered | undefined {
  // Slots restored from an older backup may miss votes or acks.
  if (newest === undefined || !isComplete || lastBatch > newest.batch + 1) return undefined;
  // Nothing was written since a blank start, so only peers know about earlier votes and acks.
  if (newest.batch === 0) return undefined;
  const { term, vote, end } = newest;
  const batch = newest.batch + 1;
  const hardState = { term, vote, commitIndex: 0, lostEnd: end.index === 0 ? undefined : end };
  const snapshot = { index: 0, term: 0, configuration: bootstrap };
  const state = encodeValue(
    stateKey,
    batch,
    encodeState({ hardState, lastIndex: 0, snapshot: { ...snapshot, partCount: 0 } }),
    compression,
  );
  return {
    batch,
    hardState,
    snapshot: { ...snapshot, parts: [] },
    entries: [],
    stale: [],
    lastValues: [[stateKey, state]],
  };
}

/** Reads a corrupt Raft store to summarize it. Undefined when it cannot be read to its end. */
async function summarize(
  store: KeyValueStore,
  compression: Pick<Compression, "crc32c">,
): Promise<StoreSummary | undefined> {
  let isEmpty = true;
  let lastBatch = 0;
  try {
    for await (const [key, value] of store.entries(...everyKey)) {
      lastBatch = Math.max(lastBatch, decodeValue(key, value, compression)?.batch ?? 0);
      isEmpty = false;
    }
  } catch (error) {
    if (error instanceof CorruptionError) return undefined;
    throw error;
  }
  return { isEmpty, lastBatch };
}
