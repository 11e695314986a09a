// A read-only file on the native data path, whose cached pages can be mapped.

import type { CachedPages } from "../disk.ts";
import type { DataPath } from "./data-path.ts";
import { NodeFile } from "./file.ts";
import { FileMapping, type MappingSource } from "./file-mapping.ts";
import { type CacheProbe, cachedReadBytesMax } from "./unsupported/system-calls.ts";

/** The most mapped ranges of one file at a time, which bounds the copies that closing the file has to make. */
const mappingsPerFileMax = 64;

export class MappableFile extends NodeFile implements CachedPages {
  readonly pages: CachedPages = this;
  readonly mappedBytesMin = 65_536;
  readonly #source: MappingSource;
  #probe: CacheProbe | undefined;
  /**
   * Whether the next read may skip the thread pool. Only the first may, so that a loop of reads still yields to
   * the event loop.
   */
  #mayReadAtOnce = true;

  constructor(path: string, descriptor: number, size: number, dataPath: DataPath) {
    super(path, descriptor, size);
    this.#source = { file: this, descriptor, dataPath, attached: new Set() };
  }

  /**
   * Reads from the file. A small first read is copied straight from the page cache: startup reads a few small
   * files per log, and that costs less than waking a thread.
   */
  override read(into: Uint8Array, position: number): Promise<number> {
    const { dataPath, descriptor } = this.#source;
    const isRead =
      this.#mayReadAtOnce &&
      into.length <= cachedReadBytesMax &&
      dataPath.attempt((calls) => calls.readCached(descriptor, into, position)) === into.length;
    this.#mayReadAtOnce = false;
    return isRead ? Promise.resolve(into.length) : super.read(into, position);
  }

  has(position: number, length: number): boolean {
    const { dataPath, descriptor } = this.#source;
    const isCached = dataPath.attempt((calls) => {
      if (this.#probe === undefined || this.#probe.length < position + length) {
        this.#closeProbe();
        this.#probe = calls.probe(descriptor, 2 * (position + length));
      }
      return this.#probe.isCached(position, length);
    });
    return isCached === true;
  }

  map(position: number, length: number, verify: (bytes: Uint8Array) => boolean): Uint8Array | undefined {
    const source = this.#source;
    if (source.attached.size >= mappingsPerFileMax) return undefined;
    return source.dataPath.attempt((calls) => new FileMapping(calls, source, position, length, verify).bytes);
  }

  /**
   * Closes the file. It is unmapped first, or else the last release would free a deleted file's blocks on the
   * event loop.
   */
  override async close(): Promise<void> {
    this.#mayReadAtOnce = false;
    const { attached } = this.#source;
    if (attached.size > 0) await Promise.all([...attached].map((mapping) => mapping.detach()));
    this.#closeProbe();
    return super.close();
  }

  #closeProbe(): void {
    this.#probe?.close();
    this.#probe = undefined;
  }
}
