// Persists the Raft log, hard state and snapshot. Each write is one synced LevelDB batch, followed
// by a synced slot. A snapshot's parts are written and read back before the batch that switches to
// it. Formats: stored-values.ts, slots.ts. Startup: recovery.ts, lost-log.ts.

import { CorruptionError, invariant } from "@varve/model";
import type { Entry, HardState, LogEnd, Persisted, Ready, Snapshot } from "@varve/raft";
import type { KeyValueStore, StoreOperation } from "@varve/runtime";
import { DiskError } from "@varve/runtime";
import { resetAfterCorruption } from "./lost-log.ts";
import { moveStore, quarantinedStores, removeQuarantined } from "./quarantine.ts";
import { type QuorumStoreOptions, type Recovered, recover, type StorePorts } from "./recovery.ts";
import { type Slot, SlotPair } from "./slots.ts";
import {
  decodeValue,
  encodeEntry,
  encodeState,
  encodeValue,
  entryKey,
  type StoredSnapshot,
  snapshotKey,
  snapshotPrefix,
  stateKey,
} from "./stored-values.ts";

/** The most compacted keys that one write batch deletes, which is enough to outpace new entries. */
const staleKeysPerBatchMax = 1000;

type Put = readonly [key: string, payload: Uint8Array];

interface Opened {
  readonly store: KeyValueStore;
  readonly slots: SlotPair;
  readonly recovered: Recovered;
  /** Whether corrupt Raft stores have been set aside (quarantined) earlier. They may hold data that this one lacks. */
  readonly hasQuarantined: boolean;
}

export class QuorumStore {
  private readonly ports: StorePorts;
  private readonly directory: string;
  private readonly store: KeyValueStore;
  private readonly slots: SlotPair;
  private batch: number;
  private hardState: HardState;
  private snapshot: StoredSnapshot;
  private end: LogEnd;
  private stale: string[];
  private hasQuarantined: boolean;
  /** Tail of the write queue. A failure fails all later writes, since the disk state is unknown. */
  private writing: Promise<void> = Promise.resolve();

  private constructor(ports: StorePorts, directory: string, { store, slots, recovered, hasQuarantined }: Opened) {
    const { batch, hardState, snapshot, entries, stale } = recovered;
    this.ports = ports;
    this.directory = directory;
    this.store = store;
    this.slots = slots;
    this.hasQuarantined = hasQuarantined;
    this.batch = batch;
    this.hardState = hardState;
    this.snapshot = { ...snapshot, partCount: snapshot.parts.length };
    this.end = endOf(snapshot, entries);
    this.stale = [...stale];
  }

  /**
   * Opens the store and recovers its state.
   * @throws {CorruptionError} if acknowledged state is missing and cannot be recovered;
   * {DiskError}; {ClusterError} UNSUPPORTED_VERSION.
   */
  static async open(
    ports: StorePorts,
    options: QuorumStoreOptions,
  ): Promise<{ readonly store: QuorumStore; readonly found: Persisted }> {
    const { compression, openStore, logger, disk } = ports;
    const { directory, hasPeers } = options;
    await ensureDirectory(ports, directory);
    /** Rethrows `error` unless it is corruption that peers can repair. */
    const tolerateCorruption = (error: unknown): undefined => {
      if (!(error instanceof CorruptionError) || !hasPeers) throw error;
      logger.error("the local metadata log is corrupt; starting empty and recovering from the other controllers", {
        error,
      });
      return undefined;
    };
    const path = `${directory}/store`;
    const opened = await Promise.allSettled([SlotPair.open(ports, directory), openStore(path)]);
    const slots = opened[0].status === "fulfilled" ? opened[0].value : undefined;
    let store = opened[1].status === "fulfilled" ? opened[1].value : undefined;
    try {
      if (opened[0].status === "rejected") throw opened[0].reason;
      if (opened[1].status === "rejected") tolerateCorruption(withAdvice(opened[1].reason, options));
      let recovered = store && (await recover(store, slots!.newest, options, compression).catch(tolerateCorruption));
      if (recovered === undefined) {
        const reset = await resetAfterCorruption(ports, store, slots!, options);
        await store?.close();
        store = undefined;
        if (reset.target !== undefined) await moveStore(disk, directory, reset.target);
        store = await openStore(path);
        recovered = reset.recovered;
      }
      await syncRecovered(ports, directory, store!, slots!, recovered);
      const hasQuarantined = hasPeers && (await quarantinedStores(disk, directory)).length > 0;
      const found = { ...recovered, isBlank: hasPeers && recovered.batch === 0, hasLost: hasQuarantined };
      return {
        store: new QuorumStore(ports, directory, { store: store!, slots: slots!, recovered, hasQuarantined }),
        found,
      };
    } catch (error) {
      await slots?.close();
      await store?.close();
      throw error;
    }
  }

  /**
   * Stores Raft's hard state, entries and any snapshot, durably.
   * @param termBefore term of the entry preceding `entries`; ignored if there are none.
   * @throws {DiskError} after which the member must stop; also if `snapshot` does not read back.
   */
  write(
    { hardState, snapshot, entries }: Pick<Ready, "entries" | "hardState" | "snapshot">,
    termBefore: number,
  ): Promise<void> {
    return this.exclusively(async () => {
      // Raft has already replaced its log, so it cannot go on without this snapshot.
      if (snapshot !== undefined && !(await this.stage(snapshot)) && !(await this.stage(snapshot))) {
        const what = `the leader's snapshot at ${snapshot.index} was corrupted twice while it was written; check the disk`;
        throw new DiskError("io", `${this.directory}/store`, what);
      }
      const puts: Put[] = [];
      let before = termBefore;
      for (const entry of entries) {
        puts.push([entryKey(entry.index), encodeEntry(entry, before)]);
        before = entry.term;
      }
      const end = entries.at(-1) ?? snapshot ?? this.end;
      // Delete the truncated suffix atomically with the write that replaces it.
      const truncated: string[] = [];
      for (let index = end.index + 1; index <= this.end.index; index += 1) truncated.push(entryKey(index));
      const replaced = snapshot === undefined ? [] : this.keysUpTo(snapshot.index);
      await this.commit(puts, truncated, {
        hardState,
        snapshot: stored(snapshot) ?? this.snapshot,
        end: { index: end.index, term: end.term },
      });
      for (const key of replaced) this.stale.push(key);
    });
  }

  /**
   * Stores a snapshot, durably, unless a newer one has superseded it.
   * @returns false if it does not read back. The log and the previous snapshot then remain.
   * @throws {DiskError} as `write`.
   */
  async saveSnapshot(snapshot: Snapshot): Promise<boolean> {
    let isIntact = true;
    await this.exclusively(async () => {
      if (snapshot.index <= this.snapshot.index) return;
      invariant(snapshot.index <= this.end.index, `a snapshot at ${snapshot.index}, the log ends at ${this.end.index}`);
      isIntact = await this.stage(snapshot);
      if (!isIntact) return;
      const replaced = this.keysUpTo(snapshot.index);
      const commitIndex = Math.max(this.hardState.commitIndex, snapshot.index);
      await this.commit([], [], {
        hardState: { ...this.hardState, commitIndex },
        snapshot: stored(snapshot),
        end: this.end,
      });
      // Later batches delete these, after the snapshot is durable and without an extra sync.
      for (const key of replaced) this.stale.push(key);
    });
    return isIntact;
  }

  /** Closes the store once the pending writes have ended. */
  async close(): Promise<void> {
    await this.writing.catch(() => {});
    await this.slots.close();
    await this.store.close();
  }

  /**
   * Writes a snapshot's parts and reads them back. Recovery ignores them until the state names them.
   * @returns whether they are intact. If not, they are deleted again.
   */
  private async stage({ index, parts }: Snapshot): Promise<boolean> {
    const { compression, logger } = this.ports;
    const keys = parts.map((_, at) => snapshotKey(index, at));
    // A crash may have left parts under the same index, which must neither remain nor be deleted later.
    const isLeftover = (key: string) => key.startsWith(snapshotPrefix(index));
    const operations = deletionsOf(this.stale.filter(isLeftover));
    this.stale = this.stale.filter((key) => !isLeftover(key));
    for (const [at, key] of keys.entries())
      operations.push({ type: "put", key, value: encodeValue(key, this.batch, parts[at]!, compression) });
    await this.store.write(operations);
    for (const [at, key] of keys.entries()) {
      if (await this.holds(key, parts[at]!)) continue;
      logger.error("a new metadata snapshot does not read back as it was written; keeping the log", { key });
      await this.store.write(deletionsOf(keys));
      return false;
    }
    return true;
  }

  private async holds(key: string, payload: Uint8Array): Promise<boolean> {
    const { compression } = this.ports;
    const value = await this.store.get(key).catch((error: unknown) => {
      if (!(error instanceof CorruptionError)) throw error;
    });
    const found = value === undefined ? undefined : decodeValue(key, value, compression)?.payload;
    return found?.length === payload.length && compression.crc32c(found) === compression.crc32c(payload);
  }

  /**
   * Writes one synced batch to the Raft store, and then the separate file (a slot) that records it, so that
   * recovery notices if the batch is lost.
   */
  private async commit(
    puts: readonly Put[],
    truncated: readonly string[],
    next: { readonly hardState: HardState; readonly snapshot: StoredSnapshot; readonly end: LogEnd },
  ): Promise<void> {
    const { compression } = this.ports;
    const { hardState, snapshot, end } = next;
    const batch = this.batch + 1;
    const deleted = [...this.stale.splice(0, staleKeysPerBatchMax), ...truncated];
    const operations = deletionsOf(deleted);
    for (const [key, payload] of [
      ...puts,
      [stateKey, encodeState({ hardState, lastIndex: end.index, snapshot })] as const,
    ]) {
      operations.push({ type: "put", key, value: encodeValue(key, batch, payload, compression) });
    }
    await this.store.write(operations);
    // The slot lets recovery detect a silently lost batch, so it must be durable before any ack.
    await this.slots.write(slotOf(batch, hardState, end));
    this.batch = batch;
    this.hardState = hardState;
    this.snapshot = snapshot;
    this.end = end;
    if (this.hasQuarantined && hardState.lostEnd === undefined) await this.clearQuarantine();
  }

  /**
   * Deletes the corrupt Raft stores that were set aside, once this node has caught up. A failure is retried after
   * the next restart.
   */
  private async clearQuarantine(): Promise<void> {
    const { disk, logger } = this.ports;
    this.hasQuarantined = false;
    try {
      await removeQuarantined(disk, this.directory);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      logger.warn("failed to remove an obsolete quarantined copy of the metadata log", { error });
    }
  }

  /** Keys of the entries and snapshot parts that a snapshot at `index` supersedes. */
  private keysUpTo(index: number): readonly string[] {
    const keys: string[] = [];
    for (let part = 0; part < this.snapshot.partCount; part += 1) keys.push(snapshotKey(this.snapshot.index, part));
    for (let old = this.snapshot.index + 1; old <= Math.min(index, this.end.index); old += 1) keys.push(entryKey(old));
    return keys;
  }

  private exclusively(work: () => Promise<void>): Promise<void> {
    this.writing = this.writing.then(work);
    return this.writing;
  }
}

function deletionsOf(keys: readonly string[]): StoreOperation[] {
  return keys.map((key) => ({ type: "delete", key }));
}

function stored(snapshot: Snapshot): StoredSnapshot;
function stored(snapshot: Snapshot | undefined): StoredSnapshot | undefined;
function stored(snapshot: Snapshot | undefined): StoredSnapshot | undefined {
  if (snapshot === undefined) return undefined;
  const { index, term, configuration, parts } = snapshot;
  return { index, term, configuration, partCount: parts.length };
}

function endOf(snapshot: LogEnd, entries: readonly Entry[]): LogEnd {
  const { index, term } = entries.at(-1) ?? snapshot;
  return { index, term };
}

/** Adds operator guidance to a corruption error. */
function withAdvice(error: unknown, { advice }: QuorumStoreOptions): unknown {
  if (!(error instanceof CorruptionError)) return error;
  return new CorruptionError(error.file, error.position, `the store cannot be opened. ${advice}`, { cause: error });
}

/**
 * Builds the record of a synced write batch for the separate slot file. Entries that this node has lost still
 * count as acknowledged, so `lostEnd` takes precedence over the log's end.
 */
function slotOf(batch: number, { term, vote, commitIndex, lostEnd }: HardState, end: LogEnd): Slot {
  return { batch, term, vote, commitIndex, end: lostEnd ?? end };
}

async function ensureDirectory({ disk }: StorePorts, directory: string): Promise<void> {
  try {
    await disk.makeDirectory(directory);
  } catch (error) {
    if (error instanceof DiskError && error.kind === "exists") return;
    throw error;
  }
}

/** Syncs the Raft state that was recovered at startup, which a crashed process may have left only in the page cache. */
async function syncRecovered(
  { disk }: StorePorts,
  directory: string,
  store: KeyValueStore,
  slots: SlotPair,
  { batch, hardState, snapshot, entries, lastValues }: Recovered,
): Promise<void> {
  // A batch is synced before its slot is written, so this one is already durable.
  if (batch > 0 && batch === slots.newest?.batch) return;
  const slot = slotOf(batch, hardState, endOf(snapshot, entries));
  if (batch === 0) {
    await slots.create(slot);
    // LevelDB syncs its files, but not its own directory entry.
    await Promise.all([disk.syncDirectory(directory), disk.syncDirectory("")]);
    return;
  }
  // A batch without a slot was interrupted by a crash and may be unsynced. Rewrite it unchanged.
  await store.write(lastValues.map(([key, value]) => ({ type: "put", key, value })));
  await slots.write(slot);
}
