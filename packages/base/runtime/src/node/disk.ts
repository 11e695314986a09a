// The disk port over node:fs. Files are 0600, directories are 0700, and no path may escape the data
// directory.

import { constants, fstatSync, mkdirSync, open, statSync } from "node:fs";
import { mkdir, readdir, rename, rmdir, stat, statfs, unlink } from "node:fs/promises";
import { dirname, join, resolve, sep } from "node:path";
import { promisify } from "node:util";
import { InvariantError } from "@varve/model";
import type { Disk, DiskFile, DiskLock, DiskSpace, ScratchFile } from "../disk.ts";
import type { DataPath } from "./data-path.ts";
import { descriptorLimit } from "./descriptors.ts";
import { diskError } from "./disk-error.ts";
import { NodeFile } from "./file.ts";
import { retryWhileHeld } from "./held-files.ts";
import { lockDirectory, lockFileName } from "./lock.ts";
import { MappableFile } from "./mappable-file.ts";
import { openScratchFile, scratchFilePrefix } from "./scratch-file.ts";
import { flushFilePrefix, syncDirectory, syncDirectorySync } from "./sync-directory.ts";

const openDescriptor = promisify(open);

const fileMode = 0o600;
const directoryMode = 0o700;

const openFlags = {
  read: constants.O_RDONLY,
  write: constants.O_RDWR,
  create: constants.O_RDWR | constants.O_CREAT | constants.O_EXCL,
} as const;

/** Matches what a relative path must not contain: a NUL, or a name that is empty, "." or "..". */
const forbiddenInPath = /\0|(?:^|\/)\.{0,2}(?:\/|$)/;

/**
 * Resolves `path` under `root`. Paths must never contain client input.
 * @throws {InvariantError} unless it is a normalized relative path.
 */
export function pathBelow(root: string, path: string): string {
  if (forbiddenInPath.test(path))
    throw new InvariantError(`${JSON.stringify(path)} is not a path below the data directory`);
  if (path === lockFileName) throw new InvariantError(`${path} is the data directory's lock`);
  // Only Windows needs the separators changed.
  return sep === "/" ? `${root}/${path}` : join(root, path);
}

class NodeDisk implements Disk {
  readonly descriptorLimit = descriptorLimit;
  readonly readBuffer = (length: number): Uint8Array =>
    new Uint8Array(Buffer.allocUnsafeSlow(length).buffer, 0, length);
  readonly #root: string;
  readonly #dataPath: DataPath | undefined;

  constructor(root: string, dataPath: DataPath | undefined) {
    this.#root = root;
    this.#dataPath = dataPath;
  }

  get canMap(): boolean {
    return this.#dataPath?.name === "native";
  }

  open(path: string, mode: "read" | "write" | "create"): Promise<DiskFile> {
    return withDiskErrors(path, mode === "create" ? "create the file" : "open the file", async () => {
      const descriptor = await openDescriptor(this.#resolve(path), openFlags[mode], fileMode);
      // The open has loaded the inode, so this does not wait for the disk.
      const size = mode === "create" ? 0 : fstatSync(descriptor).size;
      if (mode === "read" && this.canMap) return new MappableFile(path, descriptor, size, this.#dataPath!);
      return new NodeFile(path, descriptor, size, this.#dataPath);
    });
  }

  openScratch(): ScratchFile {
    return openScratchFile(this.#root, fileMode);
  }

  rename(from: string, to: string): Promise<void> {
    return withDiskErrors(from, `rename to ${to}`, () => rename(this.#resolve(from), this.#resolve(to)));
  }

  unlink(path: string): Promise<void> {
    return withDiskErrors(path, "remove the file", () => unlink(this.#resolve(path)));
  }

  async list(directory: string): Promise<readonly string[]> {
    const names = await withDiskErrors(directory, "list the directory", () =>
      readdir(this.#resolveDirectory(directory)),
    );
    const isListed = (name: string) =>
      name !== lockFileName && !name.startsWith(flushFilePrefix) && !name.startsWith(scratchFilePrefix);
    return (directory === "" ? names.filter(isListed) : names).sort();
  }

  makeDirectory(path: string): Promise<void> {
    return withDiskErrors(path, "make the directory", () => mkdir(this.#resolve(path), { mode: directoryMode }));
  }

  removeDirectory(path: string): Promise<void> {
    return withDiskErrors(path, "remove the directory", () => rmdir(this.#resolve(path)));
  }

  syncDirectory(path: string): Promise<void> {
    return withDiskErrors(path, "sync the directory", () =>
      syncDirectory(this.#resolveDirectory(path), path, this.#root),
    );
  }

  async modifiedMs(path: string): Promise<number> {
    return Math.trunc((await withDiskErrors(path, "stat the file", () => stat(this.#resolve(path)))).mtimeMs);
  }

  async space(): Promise<DiskSpace> {
    // Block counts are in units of frsize, which older Node versions omit. On virtiofs, bsize is far larger.
    const { bsize, frsize, blocks, bavail, files, ffree } = await withDiskErrors("", "read free space", () =>
      statfs(this.#root),
    );
    const blockBytes = frsize || bsize;
    return {
      totalBytes: blockBytes * blocks,
      freeBytes: blockBytes * bavail,
      freeFiles: files > 0 ? ffree : undefined,
    };
  }

  async lock(): Promise<DiskLock> {
    return lockDirectory(this.#root);
  }

  #resolve(path: string): string {
    return pathBelow(this.#root, path);
  }

  #resolveDirectory(path: string): string {
    return path === "" ? this.#root : this.#resolve(path);
  }
}

async function withDiskErrors<Value>(path: string, action: string, call: () => Promise<Value>): Promise<Value> {
  try {
    return await retryWhileHeld(call);
  } catch (error) {
    if (error instanceof InvariantError) throw error;
    throw diskError(error, path, action);
  }
}

/** Like `mkdir -p`, but fsyncs each parent so that a power loss cannot drop the new directories. */
function createDurableDirectory(path: string): void {
  if (!tryCreateDirectory(path)) {
    const parent = dirname(path);
    // Node's recursive mkdir loops forever if an existing parent returns ENOENT, as /proc does.
    if (isDirectory(parent)) throw new Error(`${parent} does not allow new directories`);
    createDurableDirectory(parent);
    if (!tryCreateDirectory(path)) throw new Error(`${parent} does not allow new directories`);
  }
}

/**
 * Creates a directory unless it exists.
 * @returns false on ENOENT, as when its parent is missing.
 */
function tryCreateDirectory(path: string): boolean {
  try {
    mkdirSync(path, { mode: directoryMode });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "EEXIST" && isDirectory(path)) return true;
    if (code === "ENOENT") return false;
    throw error;
  }
  syncDirectorySync(dirname(path), path);
  return true;
}

function isDirectory(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}

/**
 * Opens a data directory as a `Disk`, creating it if it is missing.
 * @param dataPath selects native or portable I/O; portable if omitted.
 * @throws {DiskError} if the directory cannot be created.
 */
export function nodeDisk(dataFolder: string, dataPath?: DataPath): Disk {
  const root = resolve(dataFolder);
  try {
    createDurableDirectory(root);
  } catch (error) {
    throw diskError(error, root, "make the data directory", true);
  }
  return new NodeDisk(root, dataPath);
}
