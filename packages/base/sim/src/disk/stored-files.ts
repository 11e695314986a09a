// A simulated disk's files, as seen from outside its process: looks them up and corrupts them. Nothing here is
// an effect, so it takes no time and is no crash point.

import { DiskError } from "@varve/runtime";
import type { Scheduler } from "../scheduler.ts";
import type { FileContent } from "./content.ts";
import { Directory } from "./directory.ts";
import type { FileSystem } from "./file-system.ts";
import { type ResolvedPath, resolvePath } from "./paths.ts";

export class StoredFiles {
  readonly scheduler: Scheduler;
  readonly fileSystem: FileSystem;
  readonly root: Directory = new Directory();
  /** The space in use on the disk, excluding unlinked files. */
  usedBytes = 0;

  constructor(scheduler: Scheduler, fileSystem: FileSystem) {
    this.scheduler = scheduler;
    this.fileSystem = fileSystem;
  }

  /** Whole content of a file: as processes see it, or as it is on the disk. @throws {DiskError} not-found. */
  contents(path: string, image: "cached" | "durable" = "cached"): Uint8Array {
    return this.file(path).image(image);
  }

  /**
   * Flips one bit, in the cache and on disk.
   * @param bit 0 (lowest) to 7.
   */
  flipBit(path: string, position: number, bit = 0): void {
    const byte = this.file(path).image("cached")[position] ?? this.file(path).image("durable")[position];
    if (byte === undefined) throw new DiskError("io", path, `no byte ${position} to corrupt`);
    this.overwrite(path, position, Uint8Array.of(byte ^ (1 << bit)), "disk.fault.bit-flip");
  }

  /** Makes the sector that holds this byte unreadable until it is fully overwritten. */
  markBadSector(path: string, position: number): void {
    this.count("disk.fault.bad-sector");
    this.file(path).markBadSector(position);
  }

  /** Corrupts a file in the cache and on disk, like a lost or misdirected write. Keeps its length. */
  overwrite(path: string, position: number, bytes: Uint8Array, fault = "disk.fault.overwrite"): void {
    this.count(fault);
    this.file(path).overwrite(position, bytes);
  }

  /** Truncates or extends a file, in the cache and on disk. */
  overwriteLength(path: string, length: number): void {
    this.count("disk.fault.length");
    const file = this.file(path);
    this.usedBytes += length - file.size;
    file.overwriteLength(length);
  }

  /**
   * Looks up a file's content.
   * @throws {DiskError} not-found.
   */
  file(path: string): FileContent {
    const { directory, name } = this.resolve(path);
    const entry = directory.get(name);
    if (entry === undefined) throw new DiskError("not-found", path, "no such file");
    if (entry instanceof Directory) throw new DiskError("io", path, "is a directory");
    return entry;
  }

  /**
   * Looks up a directory; "" is the root.
   * @throws {DiskError} not-found.
   */
  directory(path: string): Directory {
    if (path === "") return this.root;
    const { directory, name } = this.resolve(path);
    const entry = directory.get(name);
    if (!(entry instanceof Directory)) throw new DiskError("not-found", path, "no such directory");
    return entry;
  }

  /**
   * Splits a path into parent and base name.
   * @throws {DiskError} not-found if the parent is missing.
   */
  resolve(path: string): ResolvedPath {
    return resolvePath(this.root, path, this.fileSystem);
  }

  count(fault: string): void {
    this.scheduler.trace.count(fault);
  }
}
