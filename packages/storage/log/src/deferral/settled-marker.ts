// Writes, revokes and reads the settled marker.

import { decodeUtf8, encodeUtf8, type Generation } from "@varve/model";
import type { Disk } from "@varve/runtime";
import { isTransient } from "../io/disk-errors.ts";
import { readSideFile, replaceFile, unlinkIfExists } from "../io/files.ts";

export const settledMarkerFile = ".varve_settled";
const markerBytesMax = 64;

/**
 * The marker that lets crash recovery skip the fsyncs of idle logs. A log that ends at its recovery
 * point may be longer on disk, if a process truncated it without a journal frame and died before the
 * fsync. The marker says that no such truncation has happened since its generation began.
 *
 * The marker is never synced. It describes the page cache, which equals the disk after a power loss.
 */
export class SettledMarker {
  readonly #disk: Disk;
  readonly #generation: Generation;
  #writing: Promise<void> | undefined;
  #isRevoked = false;

  constructor(disk: Disk, generation: Generation) {
    this.#disk = disk;
    this.#generation = generation;
  }

  /** Writes the marker, once, unless it is revoked. A transient disk error only makes the next recovery slower. */
  async write(): Promise<void> {
    if (this.#isRevoked || this.#writing !== undefined) return;
    const content = encodeUtf8(textOf(this.#generation));
    this.#writing = replaceFile(this.#disk, settledMarkerFile, content, false).catch((error: unknown) => {
      if (!isTransient(error)) throw error;
    });
    await this.#writing;
  }

  /** Resolves when no write of the marker file is running. */
  async close(): Promise<void> {
    await this.#writing?.catch(() => {});
  }

  /**
   * Removes the marker, and keeps this process from writing it again.
   * @throws {DiskError} and can be retried.
   */
  async revoke(): Promise<void> {
    this.#isRevoked = true;
    if (this.#writing === undefined) return;
    await this.#writing;
    await unlinkIfExists(this.#disk, settledMarkerFile);
  }
}

/**
 * Reads and removes the marker. It must go at startup, because opening the logs may truncate them.
 * @returns whether the broker process that `generation` identifies wrote it.
 */
export async function takeSettledMarker(disk: Disk, generation: Generation): Promise<boolean> {
  const content = await readSideFile(disk, settledMarkerFile, markerBytesMax);
  await unlinkIfExists(disk, settledMarkerFile);
  return content !== undefined && decodeUtf8(content) === textOf(generation);
}

function textOf({ number, salt }: Generation): string {
  return `${number} ${salt}\n`;
}
