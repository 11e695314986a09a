// The key-value store over LevelDB, loaded on first use. Every write is one synced batch. Keys must
// stay below U+D800, where LevelDB's UTF-8 order matches the port's code unit order.

import { mkdir } from "node:fs/promises";
import { dirname } from "node:path";
import { InvariantError } from "@varve/model";
import type { Level } from "level";
import { DiskError } from "../disk.ts";
import type { KeyValueStore, OpenKeyValueStore, StoreOperation } from "../key-value-store.ts";
import { pathBelow } from "./disk.ts";
import { diskError } from "./disk-error.ts";
import { retryWhileHeld } from "./held-files.ts";
import { loadLevel } from "./level.ts";
import { type StoreLocation, storeError } from "./store-error.ts";
import { forgetOpens, undoRewrite, withUndoCopy } from "./store-undo.ts";
import { syncDirectory } from "./sync-directory.ts";

/** The size of LevelDB's read cache. It is small because stores are read once, at startup. */
const cacheBytes = 1_048_576;
/** How many entries a store's iterator reads at a time. */
const pairsPerStepMax = 1_000;
/** The largest write buffer that LevelDB takes. With it, LevelDB starts no compaction by itself. */
const writeBufferBytesMax = 1_073_741_824;
/** On macOS, a store is compacted whenever its write buffer holds about this much. */
const compactionBytes = 16_777_216;
/** What the write buffer spends on an operation besides its key and value, roughly. */
const operationBytes = 64;

/** On Node, `Level` is classic-level, which has one more method than its types. */
type Database = Level<string, Uint8Array> & { compactRange(from: string, to: string): Promise<void> };

/** Whether LevelDB's fsync stops at the drive's cache. Node's own does not, since it uses F_FULLFSYNC. */
const hasWeakSync = (): boolean => process.platform === "darwin";
const compactAll = (level: Database): Promise<void> => level.compactRange("", "\uffff");

class LevelStore implements KeyValueStore {
  readonly #level: Database;
  readonly #location: StoreLocation;
  /** Serializes writes, which the thread pool could otherwise reorder. Never rejects. */
  #written: Promise<void> = Promise.resolve();
  /** The bytes written since the last compaction, on macOS. */
  #bufferedBytes = 0;

  constructor(level: Database, location: StoreLocation) {
    this.#level = level;
    this.#location = location;
  }

  async get(key: string): Promise<Uint8Array | undefined> {
    const value = await this.#withStoreErrors(`read ${key}`, () => this.#level.get(requireOrdered(key)));
    return value && bytesOf(value);
  }

  async write(operations: readonly StoreOperation[]): Promise<void> {
    const batch = operations.map((operation) =>
      operation.type === "put"
        ? { type: "put" as const, key: requireOrdered(operation.key), value: operation.value }
        : { type: "del" as const, key: requireOrdered(operation.key) },
    );
    const writing = this.#written.then(async () => {
      if (this.#bufferedBytes >= compactionBytes) {
        await withUndoCopy(this.#location.path, () => compactAll(this.#level));
        this.#bufferedBytes = 0;
      }
      await this.#level.batch(batch, { sync: true });
      if (!hasWeakSync()) return;
      for (const { key, value } of batch) this.#bufferedBytes += operationBytes + key.length + (value?.length ?? 0);
      await syncDirectory(this.#location.path);
    });
    this.#written = writing.catch(() => {});
    await this.#withStoreErrors(`write ${operations.length} operations`, () => writing);
  }

  async *entries(from: string, to: string): AsyncGenerator<readonly [key: string, value: Uint8Array]> {
    const iterator = this.#level.iterator({ gte: requireOrdered(from), lt: requireOrdered(to) });
    try {
      for (;;) {
        const pairs = await this.#withStoreErrors("iterate", () => iterator.nextv(pairsPerStepMax));
        if (pairs.length === 0) return;
        for (const [key, value] of pairs) yield [key, bytesOf(value)];
      }
    } finally {
      await iterator.close();
    }
  }

  async close(): Promise<void> {
    await this.#written;
    await this.#withStoreErrors("close", () => this.#level.close());
  }

  async #withStoreErrors<Value>(action: string, call: () => Promise<Value>): Promise<Value> {
    try {
      return await call();
    } catch (error) {
      throw storeError(error, this.#location, action);
    }
  }
}

/** Views a value as a plain Uint8Array. LevelDB hands out Buffers, whose `slice` does not copy. */
function bytesOf(value: Uint8Array): Uint8Array {
  return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
}

function requireOrdered(key: string): string {
  for (let at = 0; at < key.length; at++) {
    if (key.charCodeAt(at) >= 0xd800)
      throw new InvariantError(`the key ${JSON.stringify(key)} has a character above U+D7FF`);
  }
  return key;
}

/** Fsyncs the store's ancestors up to the data directory. LevelDB syncs only its own directory. */
async function syncParents(dataFolder: string, path: string): Promise<void> {
  const parents: string[] = [];
  for (let directory = path; directory !== dataFolder; directory = dirname(directory)) parents.push(dirname(directory));
  // Wait for all before throwing, so that no fsync outlives the data directory lock.
  for (const synced of await Promise.allSettled(parents.map((parent) => syncDirectory(parent))))
    if (synced.status === "rejected") throw synced.reason;
}

/**
 * Returns a function that opens LevelDB stores in a data directory.
 * @param dataFolder the absolute path of an existing data directory.
 * @param whileOpening work to run on this thread while LevelDB opens on another.
 */
export function nodeStores(dataFolder: string, whileOpening: () => void = () => {}): OpenKeyValueStore {
  return async (directory) => {
    const path = pathBelow(dataFolder, directory);
    try {
      await mkdir(path, { recursive: true, mode: 0o700 });
      await syncParents(dataFolder, path);
    } catch (error) {
      throw diskError(error, directory, "make the store's directory");
    }
    const location = { directory, path };
    const Level = await loadLevel();
    // A virus scanner can hold the files that LevelDB replaces when it opens.
    const level = await retryWhileHeld(
      () => openDatabase(Level, location, whileOpening),
      (error) => error instanceof DiskError && error.kind === "io",
    );
    return new LevelStore(level, location);
  };
}

async function openDatabase(
  LevelClass: typeof Level,
  location: StoreLocation,
  whileOpening: () => void,
): Promise<Database> {
  const { path } = location;
  let level: Database | undefined;
  const open = async (options: { readonly writeBufferSize?: number }): Promise<Database> => {
    const encodings = { keyEncoding: "utf8", valueEncoding: "view" };
    level = new LevelClass<string, Uint8Array>(path, { ...encodings, cacheSize: cacheBytes, ...options }) as Database;
    const opening = level.open();
    // Awaited below.
    opening.catch(() => {});
    // `open` starts with a mkdir. Repeating it waits until LevelDB is running on its own thread.
    await mkdir(path, { recursive: true }).catch(() => {});
    whileOpening();
    await opening;
    return level;
  };
  try {
    // The data directory may have come from a Mac, so every platform looks for a copy.
    await undoRewrite(path);
    if (!hasWeakSync()) return await open({});
    await forgetOpens(path);
    await withUndoCopy(path, async () => compactAll(await open({ writeBufferSize: writeBufferBytesMax })));
    return level!;
  } catch (error) {
    await level?.close().catch(() => {});
    throw storeError(error, location, "open the store");
  }
}
