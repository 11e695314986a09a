// The disk store: one LevelDB for all partitions of an instance, so that they share its caches.
// docs/formats/changelog.md has the layout of its keys.

import type { Level } from "level";
import { StateError } from "../../base/errors/state-errors.ts";
import { type Changes, dueOf, type Entry, never } from "./entry.ts";
import type { Store, StoreCheckpoint, Stores } from "./store.ts";

/**
 * LevelDB's options for a state store. LevelDB maps its open files into memory, so limiting their
 * number and size limits the process's memory.
 */
const levelOptions = { maxOpenFiles: 74, maxFileSize: 1_048_576, cacheSize: 8_388_608, writeBufferSize: 8_388_608 };
const dueDigits = 16;
const pageKeysMax = 256;
const clearKeysMax = 10_000;

type Database = Level<string, string>;
type StoreFailure = (action: string, error: unknown) => never;

/**
 * Opens the LevelDB database that holds a pipeline instance's state.
 * @param fail is called on a database error, and must stop the pipeline and throw. An ordinary
 * exception would be mistaken for the handler's failure on the current record.
 * @throws {StateError} if `level` is not installed, or another instance uses the directory.
 */
export async function openDiskStores(
  id: string,
  directory: string,
  fail: (error: StateError) => never,
): Promise<Stores> {
  const { makePrivateDirectory, usableFileName } = await import("@varve/runtime/node");
  const path = `${directory}/${usableFileName(`${id}.state`)}`;
  const failure: StoreFailure = (action, error) => {
    // abstract-level wraps the real error in a generic one.
    const cause = ((error as Error).cause ?? error) as Error & { readonly code?: string };
    const advice =
      cause.code === "LEVEL_LOCKED"
        ? "give each instance a directory of its own"
        : "check the disk, or delete the directory to restore the state from its changelog";
    return fail(new StateError(id, "store", `cannot ${action} ${path}: ${cause.message}; ${advice}`, { cause }));
  };
  let level: { readonly Level: typeof Level };
  try {
    level = await importOptional("level");
  } catch (cause) {
    throw new StateError(id, "store", 'the directory option needs the package "level"; run npm install level', {
      cause,
    });
  }
  await makePrivateDirectory(path).catch((error: unknown) => failure("open", error));
  const database: Database = new level.Level(path, levelOptions);
  await database.open().catch((error: unknown) => failure("open", error));
  return { open: (partition) => new DiskStore(database, partition, failure).load(), close: () => database.close() };
}

/**
 * Imports an optional dependency by a variable name. A bundler would insist on resolving a literal
 * name, also for an application that keeps its state in memory.
 */
function importOptional<Module>(name: string): Promise<Module> {
  return import(name);
}

class DiskStore implements Store {
  checkpoint: StoreCheckpoint | undefined;
  nextDueMs = never;
  readonly #database: Database;
  readonly #prefix: string;
  readonly #failure: StoreFailure;

  constructor(database: Database, partition: number, failure: StoreFailure) {
    this.#database = database;
    this.#prefix = `${partition}:`;
    this.#failure = failure;
  }

  async load(): Promise<this> {
    const saved = this.#read(`${this.#prefix}c`);
    // Entries without a checkpoint are what an interrupted `clear` has left.
    if (saved === undefined) await this.clear();
    else this.checkpoint = JSON.parse(saved) as StoreCheckpoint;
    await this.#findNextDue(0);
    return this;
  }

  get(key: string): Entry | undefined {
    return this.#read(`${this.#prefix}e${key}`);
  }

  async dueKeys(timeMs: number, countMax: number): Promise<readonly string[]> {
    const range = { gte: this.#dueKey(this.nextDueMs, ""), lt: this.#dueKey(timeMs + 1, ""), limit: countMax };
    const keys = await this.#guard("read", () => this.#database.keys(range).all());
    return keys.map((key) => key.slice(range.gte.length));
  }

  async *keys(prefix: string): AsyncGenerator<string, void> {
    const entries = `${this.#prefix}e`;
    for (let gte = entries + prefix; ;) {
      const page = await this.#guard("read", () => this.#database.keys({ gte, limit: pageKeysMax }).all());
      const found = page.filter((key) => key.startsWith(entries + prefix));
      for (const key of found) yield key.slice(entries.length);
      if (found.length < pageKeysMax) return;
      gte = `${found.at(-1)}\0`;
    }
  }

  apply(changes: Changes, checkpoint: StoreCheckpoint): Promise<void> {
    return this.#guard("write", async () => {
      const batch = this.#database.batch();
      let nextDueMs = this.nextDueMs;
      let hasFirstMoved = false;
      for (const [key, entry] of changes) {
        const oldDueMs = this.nextDueMs === never ? never : dueOf(this.get(key));
        const dueMs = dueOf(entry);
        if (entry === null) batch.del(`${this.#prefix}e${key}`);
        else batch.put(`${this.#prefix}e${key}`, entry);
        if (dueMs === oldDueMs) continue;
        if (oldDueMs !== never) batch.del(this.#dueKey(oldDueMs, key));
        if (dueMs !== never) batch.put(this.#dueKey(dueMs, key), "");
        hasFirstMoved ||= oldDueMs !== never && oldDueMs === this.nextDueMs;
        nextDueMs = Math.min(nextDueMs, dueMs);
      }
      // Without the fsync, a power failure could keep a later write of LevelDB and lose this one.
      await batch.put(`${this.#prefix}c`, JSON.stringify(checkpoint)).write({ sync: true });
      this.checkpoint = checkpoint;
      this.nextDueMs = nextDueMs;
      if (hasFirstMoved) await this.#findNextDue(nextDueMs);
    });
  }

  clear(): Promise<void> {
    this.checkpoint = undefined;
    this.nextDueMs = never;
    return this.#guard("write", async () => {
      await this.#database.del(`${this.#prefix}c`, { sync: true });
      // The library's own `clear` does not fsync, so a power failure could bring entries back.
      for (let gt = this.#prefix; ;) {
        const keys = await this.#database.keys({ gt, lt: `${this.#prefix}f`, limit: clearKeysMax }).all();
        if (keys.length === 0) return;
        await this.#database.batch(
          keys.map((key) => ({ type: "del" as const, key })),
          { sync: true },
        );
        gt = keys.at(-1)!;
      }
    });
  }

  /**
   * Looks up when the next stored window, timer or expiry is due, and sets `nextDueMs` to that time.
   * @param fromMs where the scan starts, so that it skips LevelDB's tombstones of earlier entries.
   */
  async #findNextDue(fromMs: number): Promise<void> {
    const range = { gte: this.#dueKey(fromMs, ""), lt: `${this.#prefix}e`, limit: 1 };
    const [first] = await this.#guard("read", () => this.#database.keys(range).all());
    this.nextDueMs = first === undefined ? never : Number(first.slice(range.gte.length - dueDigits, range.gte.length));
  }

  #dueKey(dueMs: number, key: string): string {
    return `${this.#prefix}d${String(dueMs).padStart(dueDigits, "0")}${key}`;
  }

  #read(key: string): string | undefined {
    try {
      return this.#database.getSync(key);
    } catch (error) {
      return this.#failure("read", error);
    }
  }

  async #guard<T>(action: string, work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      if (error instanceof StateError) throw error;
      return this.#failure(action, error);
    }
  }
}
