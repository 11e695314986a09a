// A real data directory for one incarnation of a node. After a kill, calls do nothing and never
// settle, as if the process had died. I/O already in flight may still reach the disk.

import type { Disk, DiskFile, DiskLock, KeyValueStore, OpenKeyValueStore } from "@varve/runtime";
import { nodeDisk, nodeStores } from "@varve/runtime/node";

/** An open handle that must be closed when its test node is killed. The OS will not, as the test process lives on. */
type Opened = { close(): Promise<void> };

export class RealDisk {
  readonly disk: Disk;
  readonly openStore: OpenKeyValueStore;
  readonly #opened = new Set<Opened>();
  readonly #running = new Set<Promise<unknown>>();
  #isAlive = true;

  /**
   * Opens a real data directory for one incarnation of a node.
   * @param directory an absolute path, created if missing.
   */
  constructor(directory: string) {
    const disk = nodeDisk(directory);
    const openStore = nodeStores(directory);
    const ifAlive = <Value>(call: () => Promise<Value>) => this.#ifAlive(call);
    this.disk = {
      open: (path, mode) => ifAlive(async () => this.#file(await disk.open(path, mode))),
      rename: (from, to) => ifAlive(() => disk.rename(from, to)),
      unlink: (path) => ifAlive(() => disk.unlink(path)),
      list: (path) => ifAlive(() => disk.list(path)),
      makeDirectory: (path) => ifAlive(() => disk.makeDirectory(path)),
      removeDirectory: (path) => ifAlive(() => disk.removeDirectory(path)),
      syncDirectory: (path) => ifAlive(() => disk.syncDirectory(path)),
      modifiedMs: (path) => ifAlive(() => disk.modifiedMs(path)),
      space: () => ifAlive(() => disk.space()),
      lock: () => ifAlive(async () => this.#lock(await disk.lock())),
    };
    this.openStore = (path) => ifAlive(async () => this.#store(await openStore(path)));
  }

  /** Simulates process death. Resolves when the next incarnation can use the directory. */
  async end(): Promise<void> {
    this.#isAlive = false;
    // Wait for pending opens, so that their handles are closed too.
    while (this.#running.size > 0) await Promise.allSettled(this.#running);
    await Promise.allSettled([...this.#opened].map((opened) => opened.close()));
  }

  #ifAlive<Value>(call: () => Promise<Value>): Promise<Value> {
    if (!this.#isAlive) return new Promise(() => {});
    const running = call();
    this.#running.add(running);
    return new Promise((resolve, reject) => {
      const settle = (complete: () => void) => {
        this.#running.delete(running);
        if (this.#isAlive) complete();
      };
      running.then(
        (value) => settle(() => resolve(value)),
        (error: unknown) => settle(() => reject(error)),
      );
    });
  }

  /**
   * Registers a handle to be closed if the test node is killed.
   * @returns the function that closes it normally.
   */
  #track(opened: Opened): () => Promise<void> {
    this.#opened.add(opened);
    return () =>
      this.#ifAlive(() => {
        this.#opened.delete(opened);
        return opened.close();
      });
  }

  #file(file: DiskFile): DiskFile {
    const ifAlive = <Value>(call: () => Promise<Value>) => this.#ifAlive(call);
    return {
      path: file.path,
      get size() {
        return file.size;
      },
      writeSync: (bytes, position) => {
        if (this.#isAlive) file.writeSync(bytes, position);
      },
      write: (bytes, position) => ifAlive(() => file.write(bytes, position)),
      read: (into, position) => ifAlive(() => file.read(into, position)),
      truncate: (length) => ifAlive(() => file.truncate(length)),
      sync: () => ifAlive(() => file.sync()),
      close: this.#track(file),
    };
  }

  #lock(lock: DiskLock): DiskLock {
    return { release: this.#track({ close: () => lock.release() }) };
  }

  #store(store: KeyValueStore): KeyValueStore {
    return {
      get: (key) => this.#ifAlive(() => store.get(key)),
      write: (operations) => this.#ifAlive(() => store.write(operations)),
      entries: (from, to) => this.#entries(store, from, to),
      close: this.#track(store),
    };
  }

  async *#entries(
    store: KeyValueStore,
    from: string,
    to: string,
  ): AsyncGenerator<readonly [key: string, value: Uint8Array]> {
    for await (const pair of store.entries(from, to)) yield await this.#ifAlive(async () => pair);
  }
}
