// The simulated `Disk` port. After a crash, calls have no effect and never settle.

import { type Disk, DiskError, type DiskFile, type DiskLock, type ScratchFile } from "@varve/runtime";
import { type Incarnation, never } from "../incarnation.ts";
import { FileContent } from "./content.ts";
import { Directory } from "./directory.ts";
import { FilePort } from "./file-port.ts";
import { SimPages } from "./pages.ts";
import { entryBytes, type SimDisk } from "./sim-disk.ts";

export class DiskPort implements Disk {
  readonly #disk: SimDisk;
  readonly #incarnation: Incarnation;
  readonly #wallMs: () => number;
  readonly #pages: SimPages | undefined;

  constructor(disk: SimDisk, incarnation: Incarnation, wallMs: () => number) {
    this.#disk = disk;
    this.#incarnation = incarnation;
    this.#wallMs = wallMs;
    this.#pages = disk.pageCache === undefined ? undefined : new SimPages(disk);
  }

  get canMap(): boolean {
    return this.#pages !== undefined;
  }

  descriptorLimit(): number {
    return this.#disk.openFilesMax;
  }

  /**
   * Allocates a buffer for a read. It is filled with garbage, so that code which relies on zeros fails in
   * simulation too.
   */
  readBuffer(length: number): Uint8Array {
    return new Uint8Array(length).fill(0xa5);
  }

  /** The file takes no space, but cannot grow on a full disk. Each range must be read as it was written. */
  openScratch(): ScratchFile {
    const disk = this.#disk;
    const ranges = new Map<number, Uint8Array>();
    if (disk.openFiles >= disk.openFilesMax) throw new DiskError("too-many-files", "scratch", "too many open files");
    disk.maybeFail("too-many-files", "scratch");
    disk.count("disk.scratch");
    return {
      readSync: (into, position) => into.set(ranges.get(position)!),
      writeSync(bytes, position) {
        if (!ranges.delete(position)) disk.requireSpace("scratch", bytes.length);
        disk.maybeFail("no-space", "scratch");
        ranges.set(position, bytes.slice());
      },
      close: () => ranges.clear(),
    };
  }

  async open(path: string, mode: "read" | "write" | "create"): Promise<DiskFile> {
    const opened = (content: FileContent) => {
      this.#disk.heldFiles?.requireOpenable(path, content);
      if (this.#incarnation.alive) this.#disk.heldFiles?.opened(content);
      this.#disk.openFiles++;
      return new FilePort(path, content, mode !== "read", {
        disk: this.#disk,
        incarnation: this.#incarnation,
        wallMs: this.#wallMs,
        pages: this.#pages,
        closed: () => {
          this.#disk.openFiles--;
          this.#disk.heldFiles?.closed(content);
        },
      });
    };
    if (mode !== "create") {
      return this.#query(() => {
        this.#disk.maybeFail("too-many-files", path);
        this.#checkOpenFiles(path);
        return opened(this.#disk.file(path));
      });
    }
    return this.#change("disk.create", path, () => {
      const { directory, name } = this.#disk.resolve(path);
      if (directory.get(name) !== undefined) throw new DiskError("exists", path, "already exists");
      this.#disk.maybeFail("too-many-files", path);
      this.#checkOpenFiles(path);
      this.#disk.maybeFail("no-space", path);
      this.#disk.requireSpace(path, entryBytes);
      const content = new FileContent();
      content.modifiedMs = this.#wallMs();
      directory.set(this.#beginChange(directory), name, content);
      return opened(content);
    });
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#change("disk.rename", `${from} ${to}`, () => {
      const source = this.#disk.resolve(from);
      const target = this.#disk.resolve(to);
      const entry = source.directory.get(source.name);
      const replaced = target.directory.get(target.name);
      if (entry === undefined) throw new DiskError("not-found", from, "no such file or directory");
      if (replaced === entry) return;
      this.#disk.maybeFail("no-space", from);
      if (replaced !== undefined) this.#checkReplaceable(to, entry, replaced);
      this.#disk.heldFiles?.requireClosed(from, entry);
      if (replaced !== undefined) this.#disk.heldFiles?.requireClosed(to, replaced);
      if (replaced instanceof FileContent) this.#free(replaced);
      source.directory.move(
        this.#beginChange(source.directory, target.directory),
        source.name,
        target.directory,
        target.name,
      );
    });
  }

  async unlink(path: string): Promise<void> {
    await this.#change("disk.unlink", path, () => {
      const content = this.#disk.file(path);
      const { directory, name } = this.#disk.resolve(path);
      this.#disk.maybeFail("no-space", path);
      this.#disk.heldFiles?.requireClosed(path, content);
      this.#free(content);
      directory.set(this.#beginChange(directory), name, undefined);
    });
  }

  async list(directory: string): Promise<readonly string[]> {
    return this.#query(() => {
      const found = this.#disk.directory(directory);
      this.#disk.maybeFail("too-many-files", directory);
      return found.names();
    });
  }

  async makeDirectory(path: string): Promise<void> {
    await this.#change("disk.make-folder", path, () => {
      const { directory, name } = this.#disk.resolve(path);
      if (directory.get(name) !== undefined) throw new DiskError("exists", path, "already exists");
      this.#disk.maybeFail("no-space", path);
      this.#disk.requireSpace(path, entryBytes);
      directory.set(this.#beginChange(directory), name, new Directory());
    });
  }

  async removeDirectory(path: string): Promise<void> {
    await this.#change("disk.remove-folder", path, () => {
      if (!this.#disk.directory(path).isEmpty) throw new DiskError("not-empty", path, "the directory is not empty");
      this.#disk.heldFiles?.requireClosed(path, this.#disk.directory(path));
      this.#disk.maybeFail("no-space", path);
      const { directory, name } = this.#disk.resolve(path);
      directory.set(this.#beginChange(directory), name, undefined);
    });
  }

  async syncDirectory(path: string): Promise<void> {
    if (!this.#incarnation.alive) return never();
    // Where a directory cannot be fsynced, the real port fsyncs a new file, which commits the journal.
    const journal = this.#disk.metadataJournal;
    const upTo = this.#disk.nextSequence();
    await this.#disk.schedule(this.#incarnation, this.#disk.faults.syncMs, {
      kind: "disk.sync-folder",
      path,
      apply: () => {
        const directory = this.#disk.directory(path);
        this.#disk.maybeFail("too-many-files", path);
        if (this.#disk.syncFails(path)) {
          if (journal === undefined) directory.loseSync(upTo);
          this.#disk.stop();
          throw new DiskError("io", path, "the sync of the directory failed");
        }
        journal?.commit(upTo);
        directory.sync(upTo);
      },
      tear: (random) => {
        if (journal === undefined) this.#disk.directory(path).syncPartly(upTo, random);
      },
    });
  }

  async modifiedMs(path: string): Promise<number> {
    return this.#query(() => this.#disk.file(path).modifiedMs);
  }

  async space(): Promise<{ readonly totalBytes: number; readonly freeBytes: number }> {
    return this.#query(() => ({
      totalBytes: this.#disk.capacityBytes,
      freeBytes: Math.max(0, this.#disk.capacityBytes - this.#disk.usedBytes),
    }));
  }

  async lock(): Promise<DiskLock> {
    await this.#query(() => this.#disk.lock(this.#incarnation));
    return { release: () => this.#query(() => this.#disk.unlock(this.#incarnation)) };
  }

  #query<Value>(read: () => Value): Promise<Value> {
    return this.#run(() => this.#disk.query(this.#incarnation, this.#disk.faults.nameMs, "", read));
  }

  #change<Value>(kind: string, path: string, apply: () => Value): Promise<Value> {
    return this.#run(() => this.#disk.schedule(this.#incarnation, this.#disk.faults.nameMs, { kind, path, apply }));
  }

  #run<Value>(operation: () => Promise<Value>): Promise<Value> {
    const attempt = (): Promise<Value> => (this.#incarnation.alive ? operation() : never());
    return this.#disk.heldFiles?.retry(attempt) ?? attempt();
  }

  /** Starts one atomic change to these directories, and returns its sequence number. */
  #beginChange(...directories: Directory[]): number {
    const sequence = this.#disk.nextSequence();
    this.#disk.metadataJournal?.append(sequence, directories);
    return sequence;
  }

  #free(content: FileContent): void {
    content.isLinked = false;
    this.#disk.usedBytes -= content.size;
  }

  #checkOpenFiles(path: string): void {
    if (this.#disk.openFiles < this.#disk.openFilesMax) return;
    this.#disk.count("disk.fault.too-many-files");
    throw new DiskError("too-many-files", path, `${this.#disk.openFiles} files are open, which is the limit`);
  }

  #checkReplaceable(path: string, entry: FileContent | Directory, replaced: FileContent | Directory): void {
    if (entry instanceof Directory !== replaced instanceof Directory)
      throw new DiskError("io", path, "a file and a directory cannot replace each other");
    if (replaced instanceof Directory && this.#disk.heldFiles !== undefined)
      throw new DiskError("io", path, "Windows cannot replace a directory");
    if (replaced instanceof Directory && !replaced.isEmpty)
      throw new DiskError("not-empty", path, "the directory is not empty");
  }
}
