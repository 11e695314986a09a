// An object store in a directory, with one file per object. A put writes a temporary file, fsyncs it
// and renames it. A marker file tells the store from the empty mount point that an unmount leaves.

import { randomUUID } from "node:crypto";
import { mkdir, open, readdir, readFile, rename, rm, rmdir, stat, unlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import {
  checkedChunks,
  checkObjectKey,
  checkObjectPrefix,
  isObjectKey,
  type ListedObject,
  type ObjectBody,
  type ObjectPage,
  type ObjectStore,
  ObjectStoreError,
  type PutReceipt,
  Semaphore,
  slabs,
  untilAborted,
} from "@varve/runtime";
import { retryWhileHeld, syncDirectory } from "@varve/runtime/node";

export interface DirectoryStoreOptions {
  /** The absolute path of the store's directory, which must exist. */
  readonly root: string;
  /**
   * A local file in which the node notes that it has initialized the store's directory, so that it never writes
   * the marker file there again. A CLI command has none, and initializes a directory only by a put.
   */
  readonly usedFile: string | undefined;
  readonly pageObjectsMax?: number;
}

/**
 * The names of the store's marker file and of its directory of uploads. No key starts with a dot, so neither can
 * be an object's.
 */
const markerName = ".varve-store";
const uploadsName = ".uploads";
/**
 * The most concurrent file system calls of a node's directory store. A hung mount blocks only this many of libuv's
 * threads, and leaves the others to the log.
 */
const systemCallsMax = 2;
/**
 * The most concurrent file system calls when a CLI command uses the store. It has no log to protect, and its
 * fsyncs overlap.
 */
const commandSystemCallsMax = 6;
/** An upload that has not grown for this long was left by a crash. */
const abandonedMs = 3_600_000;
/**
 * The most bytes that an upload writes without syncing. A journal fsync on the same disk might have to wait for
 * these dirty pages.
 */
const unsyncedBytesMax = 16_777_216;
/**
 * The most attempts to rename an upload into place. A concurrent delete may remove an empty directory that a put
 * is about to use.
 */
const renameAttemptsMax = 6;
const setgidBit = 0o2000;

/**
 * Runs a file system call of an object store operation.
 * @throws {ObjectStoreError} of kind `unavailable`.
 */
type Io = <Value>(call: () => Promise<Value>) => Promise<Value>;

export class DirectoryStore implements ObjectStore {
  readonly url: string;
  readonly #options: DirectoryStoreOptions;
  readonly #threads: Semaphore;
  #adopted: Promise<void> | undefined;
  /**
   * The key of an object whose parent directories this process has fsynced, and the identity of its file. While
   * that file exists, those directories need no second fsync.
   */
  #synced: { readonly key: string; readonly identity: string } | undefined;
  #sweptMs = Number.NEGATIVE_INFINITY;

  constructor(options: DirectoryStoreOptions) {
    this.#options = options;
    this.#threads = new Semaphore(options.usedFile === undefined ? commandSystemCallsMax : systemCallsMax);
    this.url = pathToFileURL(options.root).href;
  }

  async put(key: string, body: ObjectBody, signal?: AbortSignal): Promise<PutReceipt> {
    checkObjectKey(key);
    return this.#operate(key, signal, async (io) => {
      await io(() => this.#checkRoot(true));
      await io(() => this.#prepareUploads());
      const temporary = this.#path(`${uploadsName}/${randomUUID()}`);
      try {
        await this.#write(io, temporary, checkedChunks(key, body));
        await io(() => this.#install(temporary, key));
        return { isConfirmed: false };
      } catch (error) {
        await this.#threads.run(() => retryWhileHeld(() => rm(temporary, { force: true }))).catch(() => {});
        throw error;
      }
    });
  }

  async get(key: string, position: number, length: number, signal?: AbortSignal): Promise<Uint8Array> {
    checkObjectKey(key);
    return this.#operate(key, signal, async (io) => {
      const bytes = await io(() => unlessMissing(readRange(this.#path(key), position, length)));
      if (bytes !== undefined) return bytes;
      await io(() => this.#checkRoot());
      throw new ObjectStoreError("not-found", key, `not found in ${this.url}`);
    });
  }

  async list(prefix: string, page?: string, signal?: AbortSignal): Promise<ObjectPage> {
    checkObjectPrefix(prefix);
    return this.#operate(prefix, signal, async (io) => {
      const { pageObjectsMax = 1_000 } = this.#options;
      const objects: ListedObject[] = [];
      for await (const object of this.#walk(io, prefix, page ?? "")) {
        if (objects.push(object) === pageObjectsMax) return { objects, next: object.key };
      }
      await io(() => this.#checkRoot());
      return { objects };
    });
  }

  async listDirectories(prefix: string, signal?: AbortSignal): Promise<readonly string[]> {
    checkObjectPrefix(prefix);
    return this.#operate(prefix, signal, async (io) => {
      const entries = await io(() => unlessMissing(readdir(this.#path(prefix), { withFileTypes: true })));
      await io(() => this.#checkRoot());
      return (entries ?? []).filter((entry) => entry.isDirectory() && isObjectKey(entry.name)).map(({ name }) => name);
    });
  }

  async delete(key: string, signal?: AbortSignal): Promise<void> {
    checkObjectKey(key);
    return this.#operate(key, signal, (io) =>
      io(async () => {
        await unlessMissing(retryWhileHeld(() => unlink(this.#path(key))));
        await unlessMissing(syncDirectory(dirname(this.#path(key))));
        await this.#checkRoot();
        // Fails at the first directory that still has entries.
        for (const parent of parentsOf(key).reverse()) {
          if (await rmdir(this.#path(parent)).catch(() => true)) break;
        }
      }),
    );
  }

  #path(key: string): string {
    return join(this.#options.root, key);
  }

  #operate<Value>(key: string, signal: AbortSignal | undefined, run: (io: Io) => Promise<Value>): Promise<Value> {
    const io: Io = (call) =>
      this.#threads.run(call, signal).catch((cause: Error) => {
        throw new ObjectStoreError("unavailable", key, `${this.url} is unavailable: ${cause.message}`, { cause });
      });
    return untilAborted(run(io), signal);
  }

  async #checkRoot(isWrite = false): Promise<void> {
    if (isWrite || this.#options.usedFile !== undefined) {
      this.#adopted ??= this.#adoptRoot().catch((error: unknown) => {
        this.#adopted = undefined;
        throw error;
      });
    }
    await this.#adopted;
    if ((await unlessMissing(stat(this.#path(markerName)))) === undefined)
      throw new Error(`it has no ${markerName} file; is it mounted?`);
  }

  /**
   * Writes the marker file that identifies the directory as a store, unless this node has used the directory
   * before.
   */
  async #adoptRoot(): Promise<void> {
    const { root, usedFile } = this.#options;
    if (usedFile !== undefined && (await unlessMissing(readFile(usedFile, "utf8"))) === root) return;
    if ((await unlessMissing(stat(root))) === undefined) throw new Error("the directory does not exist");
    if ((await unlessMissing(stat(this.#path(markerName)))) === undefined)
      await writeDurably(
        this.#path(markerName),
        "Varve treats this directory as unmounted without this file.\n",
        (await this.#modes()).file,
      );
    if (usedFile !== undefined) await writeDurably(usedFile, root, 0o600);
  }

  /**
   * Returns the permission bits for new files and directories. Objects hold records and credentials, so they are
   * private unless the root's setgid bit shares them with its group.
   */
  async #modes(): Promise<{ readonly file: number; readonly directory: number }> {
    const isShared = ((await stat(this.#options.root)).mode & setgidBit) !== 0;
    return isShared ? { file: 0o660, directory: 0o770 } : { file: 0o600, directory: 0o700 };
  }

  async #prepareUploads(): Promise<void> {
    const directory = this.#path(uploadsName);
    await makeDirectory(directory, (await this.#modes()).directory);
    if (performance.now() - this.#sweptMs < abandonedMs) return;
    this.#sweptMs = performance.now();
    for (const name of await readdir(directory)) {
      const status = await unlessMissing(stat(join(directory, name)));
      if (status !== undefined && Date.now() - status.mtimeMs > abandonedMs)
        await unlessMissing(retryWhileHeld(() => unlink(join(directory, name))));
    }
  }

  async #write(io: Io, path: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const file = await io(async () => open(path, "wx", (await this.#modes()).file));
    try {
      let unsyncedBytes = 0;
      for await (const chunk of chunks) {
        // `writeFile` would make a system call per 512 KiB.
        for (let at = 0; at < chunk.length;) at += (await io(() => file.write(chunk, at))).bytesWritten;
        unsyncedBytes += chunk.length;
        if (unsyncedBytes < unsyncedBytesMax) continue;
        await io(() => file.datasync());
        unsyncedBytes = 0;
      }
      await io(() => file.sync());
    } finally {
      await this.#threads.run(() => file.close()).catch(() => {});
    }
  }

  async #install(temporary: string, key: string): Promise<void> {
    const parents = parentsOf(key).map((parent) => this.#path(parent));
    for (let attempt = 1; ; attempt++) {
      try {
        // The directory usually exists.
        if (attempt > 1) await this.#makeDirectories(parents);
        await retryWhileHeld(() => rename(temporary, this.#path(key)));
        break;
      } catch (error) {
        if (!isMissing(error) || attempt === renameAttemptsMax) throw error;
      }
    }
    await this.#syncPath(key);
  }

  /**
   * Makes every directory entry on an object's path durable. Another process may have created a parent
   * without having synced it yet. But only empty directories are removed, so the parents of an object that
   * was synced earlier, and still exists, need no second sync.
   */
  async #syncPath(key: string): Promise<void> {
    const identity = await identityOf(this.#path(key));
    const earlier = this.#synced;
    const isKept = earlier !== undefined && (await identityOf(this.#path(earlier.key))) === earlier.identity;
    const parents = parentsOf(key);
    const durableCount = isKept ? parents.filter((parent) => earlier.key.startsWith(`${parent}/`)).length : 0;
    for (const directory of ["", ...parents].slice(durableCount)) await syncDirectory(this.#path(directory));
    if (identity !== undefined) this.#synced = { key, identity };
  }

  /** Creates directories one level at a time, so that a store root that has vanished is not created again. */
  async #makeDirectories(paths: readonly string[]): Promise<void> {
    const { directory } = await this.#modes();
    for (const path of paths) await makeDirectory(path, directory);
  }

  /** The objects below `prefix` whose keys follow `after`, in key order. Symbolic links are skipped. */
  async *#walk(io: Io, prefix: string, after: string): AsyncGenerator<ListedObject> {
    const entries = await io(() => unlessMissing(readdir(this.#path(prefix), { withFileTypes: true })));
    const keys = (entries ?? [])
      .filter((entry) => (entry.isFile() || entry.isDirectory()) && isObjectKey(prefix + entry.name))
      .map((entry) => prefix + entry.name + (entry.isDirectory() ? "/" : ""));
    for (const key of keys.sort()) {
      if (key.endsWith("/")) {
        if (key > after || after.startsWith(key)) yield* this.#walk(io, key, after);
      } else if (key > after) {
        const status = await io(() => unlessMissing(stat(this.#path(key))));
        if (status !== undefined) yield { key, size: status.size, modifiedMs: Math.floor(status.mtimeMs) };
      }
    }
  }
}

/** Returns the parent directories of a key: "a" and "a/b" for "a/b/c". */
function parentsOf(key: string): string[] {
  return [...key.matchAll(/\//g)].map(({ index }) => key.slice(0, index));
}

/**
 * Returns a text that distinguishes a file from a later one at the same path. Undefined if the file cannot be
 * examined.
 */
function identityOf(path: string): Promise<string | undefined> {
  return stat(path).then(
    ({ dev, ino, ctimeMs }) => `${dev} ${ino} ${ctimeMs}`,
    () => undefined,
  );
}

function isMissing(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === "ENOENT";
}

function unlessMissing<Value>(call: Promise<Value>): Promise<Value | undefined> {
  return call.catch((error: unknown) => {
    if (isMissing(error)) return undefined;
    throw error;
  });
}

async function makeDirectory(path: string, mode: number): Promise<void> {
  await retryWhileHeld(() => mkdir(path, { mode })).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "EEXIST") throw error;
  });
}

async function writeDurably(path: string, text: string, mode: number): Promise<void> {
  await using file = await retryWhileHeld(() => open(path, "w", mode));
  await file.writeFile(text);
  await file.sync();
  await syncDirectory(dirname(path));
}

async function readRange(path: string, position: number, length: number): Promise<Uint8Array> {
  await using file = await retryWhileHeld(() => open(path, "r"));
  const { size } = await file.stat();
  const bytes = slabs.take(Math.max(0, Math.min(length, size - position)));
  let filled = 0;
  while (filled < bytes.length) {
    const { bytesRead } = await file.read(bytes, filled, bytes.length - filled, position + filled);
    if (bytesRead === 0) break;
    filled += bytesRead;
  }
  return bytes.subarray(0, filled);
}
