// Checks recovery points against what the disk has synced, since a crash would rarely expose a
// wrong one.

import type { DiskOnly } from "@varve/sim";
import { segmentPath } from "../../src/layout/names.ts";
import type { JournaledLog } from "../../src/partition-log/journaled-log.ts";
import { Violation } from "./model.ts";

type Disk = DiskOnly["disk"];

interface Seen {
  readonly synced: JournaledLog["partition"]["synced"];
  readonly endings: number;
}

/**
 * Call right after startup.
 * @throws {Violation} if power loss would change the length of the log's active segment.
 */
export function checkRecoveredLength(disk: Disk, { segments }: JournaledLog): void {
  const path = segmentPath(segments.directory, segments.activeBase, "log");
  const { length } = disk.contents(path, "durable");
  if (length !== segments.activeBytes)
    throw new Violation(`${path}: recovered with ${segments.activeBytes} bytes, but its durable length is ${length}`);
}

export class SyncedFiles {
  readonly #disk: Disk;
  readonly #seen = new WeakMap<JournaledLog, Seen>();

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /**
   * Call after every step to check the range that `synced` has advanced over. After a truncation or
   * reset, `synced` describes the old files until it moves again.
   * @throws {Violation} if power loss would lose data below it.
   */
  check(name: string, log: JournaledLog): void {
    const { synced, truncations: endings } = log.partition;
    const seen = this.#seen.get(log);
    if (seen?.synced === synced) return;
    this.#seen.set(log, { synced, endings });
    if ((seen?.endings ?? 0) !== endings) return;
    // Nothing lies below offset 0, and a new log may have no directory yet.
    if (synced.position.offset === 0) return;
    const { segmentBase, bytes } = synced.position;
    const { directory: logDirectory } = log.segments;
    for (const base of this.#basesOf(logDirectory)) {
      if (base > segmentBase || base < (seen?.synced.position.segmentBase ?? 0)) continue;
      const path = segmentPath(logDirectory, base, "log");
      const [cached, durable] = [this.#disk.contents(path), this.#disk.contents(path, "durable")];
      const end = base === segmentBase ? bytes : cached.length;
      if (durable.length < end || Buffer.compare(cached.subarray(0, end), durable.subarray(0, end)) !== 0)
        throw new Violation(`${name}: segment ${base} is said to be synced up to ${end}, and is not`);
    }
  }

  #basesOf(logDirectory: string): readonly number[] {
    const names = this.#disk.directory(logDirectory).names();
    return names.filter((name) => name.endsWith(".log")).map((name) => Number.parseInt(name, 10));
  }
}
