// What the parts of one call share, and the ports that a replay needs beyond the client's.

import type { Varve } from "@varve/client";
import { type Disk, type DiskFile, ignoreMissingFile, syncWriteBytesMax } from "@varve/runtime";
import type { RecordFilter } from "./filter.ts";

export interface Directory extends Pick<Disk, "open" | "rename" | "syncDirectory" | "lock"> {
  /**
   * The operations on hard links, if the directory supports them. They let a large checkpoint overwrite the file
   * of an earlier one, which is faster.
   */
  readonly hardLinks?: {
    add(existing: string, name: string): Promise<void>;
    remove(name: string): Promise<void>;
  };
}

export interface ReplayPorts {
  /** Opens an existing directory, or returns undefined if there is none. */
  findDirectory(path: string): Directory | undefined;
  /**
   * Lists the names in a directory, if it exists. Without this method, a replay cannot find its
   * checkpoint on a restored or mirrored cluster, and starts over.
   */
  listDirectory?(path: string): Promise<readonly string[]>;
  /** Creates the directory and its parents if needed. */
  makeDirectory(path: string): Directory;
  /** Resolves the path of a regular file, which need not exist, in an existing directory. */
  locateFile(path: string): { readonly path: string; readonly directory: Directory; readonly name: string };
  readonly fetch: typeof fetch;
}

export interface ReplayOptions {
  readonly signal?: AbortSignal | undefined;
  /** Replaces the file system and HTTP client that a replay uses, for a simulation. */
  readonly ports?: ReplayPorts | undefined;
  /** Lowers the number of keys and runs of offsets that a repair may hold in memory, for a server. */
  readonly repairSizeMax?: number | undefined;
  /** Replaces `compileFilter`, for a server that limits the cost of its callers' filters. */
  readonly compileFilter?: ((expression: string) => Promise<RecordFilter>) | undefined;
}

export interface Context {
  readonly varve: Varve;
  readonly signal: AbortSignal;
  /** See `RunOptions.onWait`. */
  readonly onWait?: ((message: string) => void) | undefined;
}

export function createContext(varve: Varve, { signal }: ReplayOptions): Context {
  return { varve, signal: signal ?? new AbortController().signal };
}

export async function openOrCreate(directory: Directory, name: string): Promise<DiskFile> {
  return (await directory.open(name, "write").catch(ignoreMissingFile)) ?? directory.open(name, "create");
}

/** Writes to the page cache directly; `file.write` would visit the thread pool for every piece. */
export function writeAt(file: DiskFile, bytes: Uint8Array, position: number): void {
  for (let at = 0; at < bytes.length; at += syncWriteBytesMax)
    file.writeSync(bytes.subarray(at, at + syncWriteBytesMax), position + at);
}
