// Recovers Raft state from the store. LevelDB can lose data silently, so this verifies checksums,
// log continuity and agreement with the slots (slots.ts).

import type { Compression } from "@varve/model";
import { ClusterError, CorruptionError } from "@varve/model";
import type { Configuration, Entry, HardState, Persisted } from "@varve/raft";
import type { KeyValueStore, Ports } from "@varve/runtime";
import type { Slot } from "./slots.ts";
import { slotPath } from "./slots.ts";
import {
  decodeEntry,
  decodeState,
  decodeValue,
  entryKey,
  parseKey,
  type StoredState,
  type StoredValue,
  snapshotPrefix,
  stateKey,
} from "./stored-values.ts";

export interface Recovered extends Persisted {
  /** The number of the Raft store's last write batch; 0 if it was never written. */
  readonly batch: number;
  /**
   * The keys of the Raft store that are yet to be deleted: those that the snapshot supersedes, and the parts of an
   * unfinished snapshot.
   */
  readonly stale: readonly string[];
  /** The raw values that the Raft store's last write batch wrote. */
  readonly lastValues: readonly (readonly [key: string, value: Uint8Array])[];
}

export interface QuorumStoreOptions {
  /** The directory that holds the Raft store (`store`), and the two slot files that record its last synced write. */
  readonly directory: string;
  /** The configuration of a new log. */
  readonly bootstrap: Configuration;
  /** Whether peers exist to recover lost data from. */
  readonly hasPeers: boolean;
  /** Operator guidance appended to corruption errors. */
  readonly advice: string;
}

export type StorePorts = Pick<Ports, "disk" | "openStore" | "compression" | "logger">;

type Fail = (what: string) => never;

/** A decoded value of the Raft store, together with the bytes that it was read from. */
type FoundValue = StoredValue & { readonly value: Uint8Array };

/** A range that covers all keys, which are ASCII. */
export const everyKey = ["", "\u007f"] as const;

/**
 * Reads and verifies the Raft state in the store.
 * @throws {CorruptionError} if acknowledged state is missing or corrupt.
 * @throws {ClusterError} UNSUPPORTED_VERSION for an unknown format.
 */
export async function recover(
  store: KeyValueStore,
  newestSlot: Slot | undefined,
  { directory, bootstrap, advice }: QuorumStoreOptions,
  compression: Pick<Compression, "crc32c">,
): Promise<Recovered> {
  const fail: Fail = (what) => {
    throw new CorruptionError(`${directory}/store`, 0, `${what}. ${advice}`);
  };
  const values = new Map<string, FoundValue>();
  // A crash can leave the parts of a snapshot that was never verified, so only those in use must be valid.
  const corruptParts: string[] = [];
  const failChecksum: Fail = (key) => fail(`the value of ${key} fails its checksum`);
  for await (const [key, value] of store.entries(...everyKey)) {
    const decoded = decodeValue(key, value, compression);
    if (decoded !== undefined) values.set(key, { ...decoded, value });
    else if (parseKey(key)?.kind === "snapshot") corruptParts.push(key);
    else failChecksum(key);
  }
  const stateValue = values.get(stateKey);
  if (stateValue === undefined) return recoverEmpty([...values.keys(), ...corruptParts], newestSlot, bootstrap, fail);

  const state = decoded(stateKey, () => decodeState(stateValue.payload), fail);
  if ("unknownVersion" in state) {
    const what = `${directory}/store has format ${state.unknownVersion}, which this version does not know: start the version that wrote it`;
    throw new ClusterError("UNSUPPORTED_VERSION", what);
  }
  for (const key of corruptParts) if (key.startsWith(snapshotPrefix(state.snapshot.index))) failChecksum(key);
  compareWithSlot(stateValue.batch, state.hardState, newestSlot, directory, fail);
  const recovered = readLog(values, stateValue.batch, state, fail);
  return { ...recovered, stale: [...corruptParts, ...recovered.stale] };
}

/** Reads the snapshot and later entries, checking for gaps, extra entries and a broken term chain. */
function readLog(values: ReadonlyMap<string, FoundValue>, batch: number, state: StoredState, fail: Fail): Recovered {
  const { hardState, snapshot } = state;
  const stale: string[] = [];
  const parts: Uint8Array[] = [];
  const entries: Entry[] = [];
  const lastValues: [string, Uint8Array][] = [];
  let last = { index: snapshot.index, term: snapshot.term, batch: 0 };
  for (const [key, found] of values) {
    if (found.batch > batch) fail(`batch ${found.batch} wrote ${key}, and the state is that of batch ${batch}`);
    if (found.batch === batch) lastValues.push([key, found.value]);
    if (key === stateKey) continue;
    const parsed = parseKey(key) ?? fail(`unexpected key ${key}`);
    if (parsed.kind === "snapshot") {
      if (parsed.index !== snapshot.index) stale.push(key);
      else if (parsed.part === parts.length) parts.push(found.payload);
      else fail(`part ${parts.length} of the snapshot at ${parsed.index} is missing`);
    } else if (parsed.index <= snapshot.index) {
      stale.push(key);
    } else {
      if (parsed.index !== last.index + 1)
        fail(`${entryKey(last.index + 1)} is missing: batches of the store are lost`);
      const { entry, termBefore } = decoded(key, () => decodeEntry(parsed.index, found.payload), fail);
      if (termBefore !== last.term)
        fail(`${key} was written after an entry of term ${termBefore}, but follows one of term ${last.term}`);
      if (entry.term < last.term || entry.term > hardState.term) {
        fail(`${key} is of term ${entry.term}, not between ${last.term} and ${hardState.term}`);
      }
      if (found.batch < last.batch)
        fail(`batch ${found.batch} wrote ${key}, after batch ${last.batch} wrote the one before it`);
      entries.push(entry);
      last = { ...entry, batch: found.batch };
    }
  }
  if (last.index !== state.lastIndex) fail(`its last entry is ${last.index} and should be ${state.lastIndex}`);
  if (hardState.commitIndex > state.lastIndex)
    fail(`its commit index is ${hardState.commitIndex} and its last entry ${state.lastIndex}`);
  if (parts.length !== snapshot.partCount) {
    fail(`the snapshot at ${snapshot.index} has ${parts.length} parts and should have ${snapshot.partCount}`);
  }
  const { index, term, configuration } = snapshot;
  return { batch, hardState, snapshot: { index, term, configuration, parts }, entries, stale, lastValues };
}

function recoverEmpty(
  keys: readonly string[],
  newestSlot: Slot | undefined,
  bootstrap: Configuration,
  fail: Fail,
): Recovered {
  if (keys.some((key) => parseKey(key)?.kind !== "snapshot"))
    fail(`it holds ${keys.length} values and no state: the batch that wrote the state is lost`);
  if (newestSlot !== undefined && newestSlot.batch > 0)
    fail(`batch ${newestSlot.batch} was synced, and the store is empty`);
  return { ...recoveredBlank(bootstrap), stale: keys };
}

/** The state of a store that was never written. */
export function recoveredBlank(bootstrap: Configuration): Recovered {
  return {
    batch: 0,
    hardState: { term: 0, vote: undefined, commitIndex: 0 },
    snapshot: { index: 0, term: 0, configuration: bootstrap, parts: [] },
    entries: [],
    stale: [],
    lastValues: [],
  };
}

/**
 * Checks the Raft store's last write batch against the newest slot file, which separately records the last synced
 * batch. A batch is synced before its slot, and the slot before the next batch, so the store must be level with
 * the slots or one batch ahead.
 */
function compareWithSlot(
  batch: number,
  { term, vote, commitIndex }: HardState,
  slot: Slot | undefined,
  directory: string,
  fail: Fail,
): void {
  if (slot === undefined)
    fail(`it ends at batch ${batch}, and neither ${slotPath(directory, 0)} nor ${slotPath(directory, 1)} is valid`);
  else if (batch < slot.batch)
    fail(`batch ${slot.batch} was synced, and the store ends at batch ${batch}: it lost what was acknowledged`);
  else if (batch > slot.batch + 1)
    fail(`it ends at batch ${batch}, and the slots at ${slot.batch}: the slots are older than the store`);
  else if (batch === slot.batch && (term !== slot.term || vote !== slot.vote || commitIndex !== slot.commitIndex)) {
    fail(`its state and ${slotPath(directory, batch % 2)} differ in batch ${batch}`);
  }
}

/** Treats an undecodable value as corruption, even though its checksum matched. */
function decoded<Value>(key: string, decode: () => Value | undefined, fail: Fail): Value {
  try {
    return decode() ?? fail(`the value of ${key} is malformed`);
  } catch (error) {
    if (error instanceof ClusterError) fail(`the value of ${key} is malformed: ${error.message}`);
    throw error;
  }
}
