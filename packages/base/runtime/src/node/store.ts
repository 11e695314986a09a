// The key-value store over LevelDB, loaded on first use. Every write is one synced batch. Keys must
// stay below U+D800, where LevelDB's UTF-8 order matches the port's code unit order.

import { mkdir } from "node:fs/promises";
import { dirname } from "node:path";
import { CorruptionError, InvariantError } from "@varve/model";
import type { Level } from "level";
import { DiskError } from "../disk.ts";
import type { KeyValueStore, OpenKeyValueStore, StoreOperation } from "../key-value-store.ts";
import { pathBelow } from "./disk.ts";
import { diskError } from "./disk-error.ts";
import { syncDirectory } from "./sync-directory.ts";

/** LevelDB's read cache is small because stores are read once, at startup. */
const cacheBytes = 1_048_576;
/** The iterator's batch size. */
const pairsPerStepMax = 1_000;
/** ENOSPC and EDQUOT. LevelDB reports only the strerror text. */
const noSpace = /(?:no space left on device|quota exceeded)$/i;

class LevelStore implements KeyValueStore {
  readonly #level: Level<string, Uint8Array>;
  readonly #directory: string;
  /** Serializes writes, which the thread pool could otherwise reorder. Never rejects. */
  #written: Promise<void> = Promise.resolve();

  constructor(level: Level<string, Uint8Array>, directory: string) {
    this.#level = level;
    this.#directory = directory;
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
      await this.#level.batch(batch, { sync: true });
      // On macOS, LevelDB's fsync stops at the drive's cache. Node's uses F_FULLFSYNC, which flushes all of it.
      if (process.platform === "darwin") await syncDirectory(this.#level.location);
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
      throw storeError(error, this.#directory, action);
    }
  }
}

/** LevelDB hands out Buffers, whose `slice` does not copy. */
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

function storeError(error: unknown, directory: string, action: string): DiskError | CorruptionError {
  // abstract-level wraps the real error in a generic one.
  const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
  const code = cause instanceof Error && "code" in cause ? cause.code : undefined;
  if (code === "LEVEL_LOCKED")
    return new DiskError("locked", directory, "the store is open in this process or another one", { cause });
  if (code === "LEVEL_CORRUPTION" || (code === "LEVEL_IO_ERROR" && String(cause).includes("No such file"))) {
    return new CorruptionError(directory, 0, `cannot ${action}: ${(cause as Error).message}`, { cause });
  }
  if (code === "LEVEL_IO_ERROR" && noSpace.test(String(cause))) {
    return new DiskError("no-space", directory, `cannot ${action}: ${(cause as Error).message}`, { cause });
  }
  return diskError(cause, directory, action);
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
    const { Level } = await import("level");
    const level = new Level<string, Uint8Array>(path, {
      keyEncoding: "utf8",
      valueEncoding: "view",
      cacheSize: cacheBytes,
    });
    try {
      const opening = level.open();
      // Awaited below.
      opening.catch(() => {});
      // `open` starts with a mkdir. Repeating it waits until LevelDB is running on its own thread.
      await mkdir(path, { recursive: true }).catch(() => {});
      whileOpening();
      await opening;
    } catch (error) {
      throw storeError(error, directory, "open the store");
    }
    return new LevelStore(level, directory);
  };
}
