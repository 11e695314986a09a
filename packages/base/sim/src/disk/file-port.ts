// The simulated `DiskFile`. After a crash, calls have no effect and promises never settle.

import { InvariantError, invariant } from "@varve/model";
import { type CachedPages, DiskError, type DiskFile, syncWriteBytesMax } from "@varve/runtime";
import { type Incarnation, never } from "../incarnation.ts";
import { hashBytes } from "../trace.ts";
import type { FileContent } from "./content.ts";
import type { SimPages } from "./pages.ts";
import type { Effect, SimDisk } from "./sim-disk.ts";

/** The process and disk behind an open file. */
export interface FileOwner {
  readonly disk: SimDisk;
  readonly incarnation: Incarnation;
  /** The machine's wall clock, for mtime. */
  readonly wallMs: () => number;
  readonly pages: SimPages | undefined;
  readonly closed: () => void;
}

export class FilePort implements DiskFile {
  readonly path: string;
  readonly pages?: CachedPages;
  readonly writeAndSync?: (bytes: Uint8Array, position: number) => Promise<void>;
  readonly #content: FileContent;
  readonly #isWritable: boolean;
  readonly #owner: FileOwner;
  #size: number;
  #isOpen = true;
  #running = 0;
  #idle: (() => void) | undefined;

  constructor(path: string, content: FileContent, isWritable: boolean, owner: FileOwner) {
    this.path = path;
    this.#content = content;
    this.#isWritable = isWritable;
    this.#owner = owner;
    this.#size = content.size;
    if (!isWritable && owner.pages !== undefined) this.pages = owner.pages.of(content);
    if (owner.disk.offersWriteAndSync) this.writeAndSync = (bytes, position) => this.#writeAndSync(bytes, position);
  }

  get size(): number {
    return this.#size;
  }

  writeSync(bytes: Uint8Array, position: number): void {
    this.#assertUsable(true);
    invariant(
      bytes.length <= syncWriteBytesMax,
      `${this.path}: a write of ${bytes.length} bytes would block the event loop; at most ${syncWriteBytesMax}`,
    );
    const { disk, incarnation } = this.#owner;
    if (incarnation.alive) disk.perform(this.#writeEffect("disk.write-sync", bytes, position));
    this.#size = Math.max(this.#size, position + bytes.length);
  }

  async write(bytes: Uint8Array, position: number): Promise<void> {
    this.#assertUsable(true);
    await this.#change(this.#owner.disk.faults.writeMs, this.#writeEffect("disk.write", bytes, position));
    this.#size = Math.max(this.#size, position + bytes.length);
  }

  async read(into: Uint8Array, position: number): Promise<number> {
    this.#assertUsable(false);
    const { disk, incarnation } = this.#owner;
    return this.#run(() =>
      disk.query(incarnation, disk.faults.readMs, this.path, () => {
        if (disk.readFails() || !this.#content.canRead(into.length, position))
          throw new DiskError("unreadable", this.path, `the read of ${into.length} bytes at ${position} failed`);
        return this.#content.read(into, position);
      }),
    );
  }

  async truncate(length: number): Promise<void> {
    this.#assertUsable(true);
    const { disk } = this.#owner;
    await this.#change(disk.faults.nameMs, {
      kind: "disk.truncate",
      path: this.path,
      value: length,
      apply: () => {
        disk.maybeFail("no-space", this.path);
        const growth = length - this.#content.size;
        if (growth > 0) disk.requireSpace(this.path, growth);
        this.#grow(growth);
        this.#owner.pages?.beforeChange(this.#content, length);
        this.#content.resize(disk.nextSequence(), length);
        this.#content.modifiedMs = this.#owner.wallMs();
      },
    });
    this.#size = length;
  }

  async sync(): Promise<void> {
    this.#assertUsable(true);
    const { disk } = this.#owner;
    const upTo = disk.nextSequence();
    await this.#change(disk.faults.syncMs, {
      kind: "disk.sync",
      path: this.path,
      value: upTo,
      apply: () => {
        if (disk.syncFails(this.path)) {
          this.#content.loseSync(upTo, disk.random);
          throw new DiskError("io", this.path, "the sync failed");
        }
        if (disk.syncRunsOutOfSpace()) {
          this.#content.loseSync(upTo, disk.random);
          throw new DiskError("io", this.path, "the sync ran out of space", { wantsRoom: true });
        }
        this.#content.sync(upTo);
        disk.metadataJournal?.commit(upTo);
      },
      tear: (random) => this.#content.syncPartly(upTo, random, (fault) => disk.count(fault)),
    });
  }

  async close(): Promise<void> {
    this.#assertUsable(false);
    this.#isOpen = false;
    const { disk, incarnation, closed } = this.#owner;
    if (!incarnation.alive) return never();
    if (this.#running > 0) {
      await new Promise<void>((idle) => {
        this.#idle = idle;
      });
    }
    closed();
    await disk.query(incarnation, 0, "", () => {});
  }

  /** A real disk may read `bytes` until the call resolves, so a caller that changes them sooner has a bug. */
  #writeAndSync(bytes: Uint8Array, position: number): Promise<void> {
    const hash = hashBytes(bytes);
    this.writeSync(bytes, position);
    return this.sync().then(() =>
      invariant(hashBytes(bytes) === hash, `${this.path}: the bytes of a synced write changed before it resolved`),
    );
  }

  #change(meanMs: number, effect: Effect<void>): Promise<void> {
    return this.#run(() => this.#owner.disk.schedule(this.#owner.incarnation, meanMs, effect));
  }

  /** Tracks a call so that `close` waits for it. */
  async #run<Value>(call: () => Promise<Value>): Promise<Value> {
    if (!this.#owner.incarnation.alive) return never();
    this.#running++;
    try {
      return await call();
    } finally {
      if (--this.#running === 0) this.#idle?.();
    }
  }

  #writeEffect(kind: string, bytes: Uint8Array, position: number): Effect<void> {
    return {
      kind,
      path: this.path,
      value: hashBytes(bytes) + (position % 0x10_0000) * 0x1_0000_0000,
      apply: () => {
        const { disk } = this.#owner;
        const growth = position + bytes.length - this.#content.size;
        const missing = growth - (disk.capacityBytes - disk.usedBytes);
        if (growth > 0 && missing > 0) {
          // A full disk applies a partial write before failing.
          const fits = Math.max(0, bytes.length - missing);
          this.#put(bytes.subarray(0, disk.random.below(fits + 1)), position);
          disk.requireSpace(this.path, growth);
        }
        if (growth > 0 && disk.injectsError("no-space")) {
          this.#put(bytes.subarray(0, disk.random.below(bytes.length)), position);
          throw new DiskError("no-space", this.path, "injected fault");
        }
        this.#put(bytes, position);
      },
      tear: (random) => this.#put(bytes.subarray(0, random.below(Math.max(1, bytes.length))), position),
    };
  }

  #put(bytes: Uint8Array, position: number): void {
    if (bytes.length === 0) return;
    const { disk, wallMs } = this.#owner;
    this.#grow(Math.max(0, position + bytes.length - this.#content.size));
    this.#owner.pages?.beforeChange(this.#content, position);
    this.#content.write(disk.nextSequence(), bytes, position);
    this.#content.modifiedMs = wallMs();
  }

  #grow(bytes: number): void {
    if (this.#content.isLinked) this.#owner.disk.usedBytes += bytes;
  }

  #assertUsable(writes: boolean): void {
    if (!this.#isOpen) throw new InvariantError(`${this.path}: used after it was closed`);
    if (writes && !this.#isWritable) throw new InvariantError(`${this.path}: opened for reading only`);
  }
}
