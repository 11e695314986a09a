// A file system in memory that can fail at its nth change and lose what was not synced.

import { DiskError, type DiskFile } from "@varve/runtime";
import type { Directory, ReplayPorts } from "../src/context.ts";

interface Inode {
  bytes: Buffer;
  synced: Buffer;
  handleCount?: number;
}

export class MemoryFiles implements ReplayPorts {
  /** Changes that succeed before every further one throws. */
  changesLeft: number = Number.POSITIVE_INFINITY;
  files: Map<string, Inode> = new Map();
  fetch: typeof fetch = () => Promise.reject(new Error("no endpoint"));
  readonly directories: Set<string> = new Set();
  readonly #syncedNames = new Map<string, Inode>();
  readonly #locks = new Set<string>();

  /** @param keepsWrites whether unsynced content reaches the disk, although unsynced names do not. */
  losePower(keepsWrites = false): void {
    this.files = new Map(this.#syncedNames);
    if (!keepsWrites) for (const inode of this.files.values()) inode.bytes = inode.synced;
  }

  /** Releases the locks of a killed process. */
  endProcess(): void {
    this.#locks.clear();
  }

  findDirectory(path: string): Directory | undefined {
    return this.directories.has(path) ? this.makeDirectory(path) : undefined;
  }

  async listDirectory(path: string): Promise<string[]> {
    return [...this.directories].flatMap((each) => (each.startsWith(`${path}/`) ? each.slice(path.length + 1) : []));
  }

  locateFile(name: string): ReturnType<ReplayPorts["locateFile"]> {
    return { path: `out/${name}`, directory: this.makeDirectory("out"), name };
  }

  makeDirectory(root: string): Directory {
    this.directories.add(root);
    return {
      open: async (name, mode) => {
        const path = `${root}/${name}`;
        if (mode === "create")
          await this.#change(() => this.files.set(path, { bytes: Buffer.alloc(0), synced: Buffer.alloc(0) }));
        return this.#open(path);
      },
      rename: (from, to) =>
        this.#change(() => {
          if ([from, to].some((name) => this.files.get(`${root}/${name}`)?.handleCount))
            throw new Error("Windows cannot rename or replace an open file");
          this.files.set(`${root}/${to}`, this.files.get(`${root}/${from}`)!).delete(`${root}/${from}`);
        }),
      hardLinks: {
        add: (existing, name) =>
          this.#change(() => {
            const inode = this.files.get(`${root}/${existing}`);
            if (inode === undefined || this.files.has(`${root}/${name}`)) throw new Error("cannot link");
            this.files.set(`${root}/${name}`, inode);
          }),
        remove: (name) =>
          this.#change(() => {
            if (!this.files.delete(`${root}/${name}`)) throw new DiskError("not-found", name, "no such file");
          }),
      },
      syncDirectory: () =>
        this.#change(() => {
          for (const path of this.#syncedNames.keys()) if (path.startsWith(root)) this.#syncedNames.delete(path);
          for (const [path, inode] of this.files) if (path.startsWith(root)) this.#syncedNames.set(path, inode);
        }),
      lock: async () => {
        if (this.#locks.has(root)) throw new DiskError("locked", root, "in use");
        this.#locks.add(root);
        return { release: async () => void this.#locks.delete(root) };
      },
    };
  }

  #open(path: string): DiskFile {
    const inode = this.files.get(path);
    if (inode === undefined) throw new DiskError("not-found", path, "no such file");
    inode.handleCount = (inode.handleCount ?? 0) + 1;
    const put = (bytes: Uint8Array, position: number) => {
      inode.bytes = Buffer.concat([inode.bytes], Math.max(inode.bytes.length, position + bytes.length));
      inode.bytes.set(bytes, position);
    };
    const writeSync = (bytes: Uint8Array, position: number) => {
      // The write that fails is torn.
      if (this.changesLeft === 0) put(bytes.subarray(0, bytes.length / 3), position);
      this.#countChange();
      put(bytes, position);
    };
    return {
      path,
      get size() {
        return inode.bytes.length;
      },
      writeSync,
      write: async (bytes, position) => writeSync(bytes, position),
      read: async (into, position) => inode.bytes.copy(into, 0, position),
      truncate: (length) => this.#change(() => Object.assign(inode, { bytes: inode.bytes.subarray(0, length) })),
      sync: () => this.#change(() => Object.assign(inode, { synced: inode.bytes })),
      close: async () => void inode.handleCount!--,
    };
  }

  async #change(apply: () => unknown): Promise<void> {
    this.#countChange();
    apply();
  }

  #countChange(): void {
    this.changesLeft -= 1;
    if (this.changesLeft < 0) throw new Error("crashed");
  }
}
