// The data directories of a node's extra brokers. See docs/formats/data-directory.md.

import { readdir, readFile, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { brokersPerNodeMax, extraBrokersDirectory } from "@varve/model";
import type { DiskLock } from "@varve/runtime";
import { nodeDisk, retryWhileHeld, syncDirectory } from "@varve/runtime/node";

const removedSuffix = ".removed";
/** Matches the name of a log segment, in a partition's directory or in quarantine. */
const segmentFile = /\d{20}\.log/;

export class BrokerDirectories {
  readonly #dataDir: string;
  readonly #root: string;

  constructor(dataDir: string) {
    this.#dataDir = dataDir;
    this.#root = join(dataDir, extraBrokersDirectory);
  }

  /**
   * Locks the extra brokers' directories against other supervisors, and finishes the removals that a crash has
   * interrupted.
   * @throws {DiskError}
   */
  async lock(): Promise<DiskLock> {
    const lock = await nodeDisk(this.#root).lock();
    for (const name of await readdir(this.#root))
      if (name.endsWith(removedSuffix)) await retryWhileHeld(() => rm(join(this.#root, name), { recursive: true }));
    return lock;
  }

  /**
   * Lists the positions (numbers within the node) of the brokers after the first that have a data directory. Call
   * it after `lock`.
   */
  async positions(): Promise<readonly number[]> {
    const numbers = (await readdir(this.#root)).filter((name) => /^[1-9]\d*$/.test(name)).map(Number);
    return numbers.filter((position) => position >= 2 && position <= brokersPerNodeMax);
  }

  /**
   * Reads the cluster id from the first broker's data directory. Undefined if that is new, or unreadable, which
   * that broker reports itself.
   */
  async storedClusterId(): Promise<string | undefined> {
    const text = await readFile(join(this.#dataDir, "meta.properties"), "utf8").catch(() => "");
    return /^cluster\.id=(.+)$/m.exec(text)?.[1];
  }

  /**
   * Removes the directory of a broker that has left the cluster and exited, unless it still holds segments. A
   * broker deletes each replica itself once its move is verified, so a leftover segment may have no other copy.
   * @returns the directory's new path, if it holds segments and is kept.
   */
  async retire(position: number): Promise<string | undefined> {
    const directory = join(this.#root, String(position));
    const isKept = (await readdir(directory, { recursive: true })).some((path) => segmentFile.test(path));
    const target = isKept ? join(this.#root, `kept-${position}-${Date.now()}`) : `${directory}${removedSuffix}`;
    // A half-deleted directory must never be opened again.
    await retryWhileHeld(() => rename(directory, target));
    await syncDirectory(this.#root);
    if (isKept) return target;
    await retryWhileHeld(() => rm(target, { recursive: true }));
    return undefined;
  }
}
