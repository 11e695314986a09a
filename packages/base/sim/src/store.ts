// Simulated key-value stores. A batch is atomic, and durable once its write resolves. Tests can
// drop a batch, as LevelDB does with a corrupt one, or make a store fail to open.

import { CorruptionError, getOrInsert, InvariantError } from "@varve/model";
import { DiskError, type KeyValueStore, type StoreOperation } from "@varve/runtime";
import { Directory } from "./disk/directory.ts";
import type { SimDisk } from "./disk/sim-disk.ts";
import { type Incarnation, never } from "./incarnation.ts";
import { hashBytes } from "./trace.ts";

/**
 * How many of a simulated key-value store's latest write batches a fault can lose. They model LevelDB's
 * write-ahead log.
 */
const forgettableBatchesMax = 64;

type Batch = readonly StoreOperation[];

/** The data of a simulated key-value store, which outlives processes. */
class StoreContent {
  readonly directory: Directory;
  view: Map<string, Uint8Array> = new Map();
  openedBy: Incarnation | undefined;
  isCorrupt = false;
  readonly #settled: Map<string, Uint8Array> = new Map();
  readonly #batches: Batch[] = [];
  #hasForgotten = false;

  constructor(directory: Directory) {
    this.directory = directory;
  }

  add(batch: Batch): void {
    apply(this.view, batch);
    this.#batches.push(batch);
    if (this.#batches.length > forgettableBatchesMax) apply(this.#settled, this.#batches.shift() as Batch);
  }

  /**
   * Loses one of the store's recent write batches; 0 is the last.
   * @returns false if the batch does not exist or is too old to lose.
   */
  forget(fromLast: number): boolean {
    const at = this.#batches.length - 1 - fromLast;
    if (at < 0) return false;
    this.#batches.splice(at, 1);
    this.#hasForgotten = true;
    return true;
  }

  /** Rebuilds the store's visible entries from its write batches. A lost batch stays visible until this is called. */
  reopen(): void {
    if (!this.#hasForgotten) return;
    this.view = new Map(this.#settled);
    for (const batch of this.#batches) apply(this.view, batch);
    this.#hasForgotten = false;
  }
}

/** The simulated key-value stores on one disk. Removing a store's directory deletes the store. */
export class SimStores {
  readonly #disk: SimDisk;
  readonly #stores = new Map<Directory, StoreContent>();

  constructor(disk: SimDisk) {
    this.#disk = disk;
  }

  /** Implements `OpenKeyValueStore` for one process. */
  async open(incarnation: Incarnation, path: string): Promise<KeyValueStore> {
    if (!incarnation.alive) return never();
    const disk = this.#disk;
    return disk.schedule(incarnation, disk.faults.syncMs, {
      kind: "store.open",
      path,
      apply: () => {
        const { directory, name } = disk.resolve(path);
        const entry = directory.get(name) ?? new Directory();
        if (!(entry instanceof Directory)) throw new DiskError("io", path, "is a file");
        // The directory must be durable before the first batch is.
        if (directory.get(name) === undefined) directory.set(disk.nextSequence(), name, entry);
        const sequence = disk.nextSequence();
        disk.metadataJournal?.commit(sequence);
        directory.sync(sequence);
        const content = getOrInsert(this.#stores, entry, () => new StoreContent(entry));
        if (content.openedBy?.alive) throw new DiskError("locked", path, "the store is open already");
        if (content.isCorrupt) throw new CorruptionError(path, 0, "the store cannot be opened");
        content.openedBy = incarnation;
        disk.heldFiles?.opened(entry);
        content.reopen();
        return new StorePort(disk, incarnation, path, content);
      },
    });
  }

  /**
   * Drops one recent batch at the next open, keeping later ones.
   * @param fromLast 0 is the last batch.
   * @returns false if there is no such batch.
   */
  loseBatch(path: string, fromLast: number): boolean {
    const lost = this.#stores.get(this.#disk.directory(path))?.forget(fromLast) ?? false;
    if (lost) this.#disk.count("store.fault.batch-lost");
    return lost;
  }

  /**
   * Makes the store fail to open until its directory is removed.
   * @returns false if there is no store.
   */
  corrupt(path: string): boolean {
    const content = this.#stores.get(this.#disk.directory(path));
    if (content === undefined) return false;
    content.isCorrupt = true;
    this.#disk.count("store.fault.spoilt");
    return true;
  }
}

class StorePort implements KeyValueStore {
  readonly #disk: SimDisk;
  readonly #incarnation: Incarnation;
  readonly #path: string;
  readonly #content: StoreContent;
  /** Settles when the latest write has ended. The next write waits for it, which keeps writes in call order. */
  #last: Promise<void> = Promise.resolve();
  #isOpen = true;

  constructor(disk: SimDisk, incarnation: Incarnation, path: string, content: StoreContent) {
    this.#disk = disk;
    this.#incarnation = incarnation;
    this.#path = path;
    this.#content = content;
  }

  async get(key: string): Promise<Uint8Array | undefined> {
    return this.#query(() => this.#content.view.get(key)?.slice());
  }

  async write(operations: readonly StoreOperation[]): Promise<void> {
    this.#assertOpen();
    if (!this.#incarnation.alive) return never();
    const batch = operations.map((operation) =>
      operation.type === "put" ? { ...operation, value: operation.value.slice() } : operation,
    );
    const written = this.#last.then(() => this.#commit(batch));
    this.#last = written.catch(() => {});
    return written;
  }

  async *entries(from: string, to: string): AsyncIterable<readonly [key: string, value: Uint8Array]> {
    const found = await this.#query(() =>
      [...this.#content.view]
        .filter(([key]) => key >= from && key < to)
        .sort(([one], [other]) => (one < other ? -1 : 1)),
    );
    for (const [key, value] of found) yield [key, value.slice()];
  }

  async close(): Promise<void> {
    this.#assertOpen();
    this.#isOpen = false;
    if (!this.#incarnation.alive) return never();
    await this.#last;
    await this.#disk.query(this.#incarnation, this.#disk.faults.nameMs, "", () => {
      this.#content.openedBy = undefined;
      this.#disk.heldFiles?.closed(this.#content.directory);
    });
  }

  #commit(batch: Batch): Promise<void> {
    const bytes = batch.reduce(
      (sum, operation) => sum + operation.key.length + (operation.type === "put" ? operation.value.length : 0),
      0,
    );
    const hash = batch.reduce(
      (mixed, operation) => (mixed ^ (operation.type === "put" ? hashBytes(operation.value) : 1)) >>> 0,
      bytes,
    );
    return this.#disk.schedule(this.#incarnation, this.#disk.faults.syncMs, {
      kind: "store.write",
      path: this.#path,
      value: hash,
      apply: () => {
        this.#disk.requireSpace(this.#path, bytes);
        if (this.#disk.syncFails(this.#path)) {
          if (this.#disk.random.chance(0.5)) this.#content.add(batch);
          throw new DiskError("io", this.#path, "the sync of a batch failed");
        }
        this.#content.add(batch);
        this.#disk.metadataJournal?.commit(Number.POSITIVE_INFINITY);
      },
    });
  }

  #query<Value>(look: () => Value): Promise<Value> {
    this.#assertOpen();
    return this.#incarnation.alive ? this.#disk.query(this.#incarnation, this.#disk.faults.readMs, "", look) : never();
  }

  #assertOpen(): void {
    if (!this.#isOpen) throw new InvariantError(`${this.#path}: the store was used after it was closed`);
  }
}

function apply(view: Map<string, Uint8Array>, batch: Batch): void {
  for (const operation of batch) {
    if (operation.type === "put") view.set(operation.key, operation.value);
    else view.delete(operation.key);
  }
}
