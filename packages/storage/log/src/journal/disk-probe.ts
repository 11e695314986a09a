// Tests an idle disk with one small write, since only commits show that a disk hangs.

import { type Disk, DiskError } from "@varve/runtime";
import { openOrCreate, temporarySuffix } from "../io/files.ts";
import { journalDirectory } from "./ring-files.ts";
import type { StallDetector } from "./stall-detector.ts";

/**
 * The path of the small file that is written to test whether an idle disk responds. Every release ignores it, and
 * the next test reuses one that a crash has left.
 */
const probePath = `${journalDirectory}/probe${temporarySuffix}`;
/**
 * How long the disk must have been idle before a test write checks that it responds. A more recent commit or test
 * has shown that already.
 */
const idleMsMin = 5_000;

export class DiskProbe {
  readonly #disk: Disk;
  readonly #stallDetector: StallDetector;
  readonly #onFailure: (error: unknown) => void;
  #running: Promise<void> | undefined;

  /**
   * Creates the check that tests an idle disk with one small synced write.
   * @param onFailure gets an I/O error, which is as fatal here as in a commit.
   */
  constructor(disk: Disk, stallDetector: StallDetector, onFailure: (error: unknown) => void) {
    this.#disk = disk;
    this.#stallDetector = stallDetector;
    this.#onFailure = onFailure;
  }

  /** The running test write to the idle disk, if any. It never rejects. */
  get running(): Promise<void> | undefined {
    return this.#running;
  }

  startIfIdle(): void {
    if (this.#running !== undefined || this.#stallDetector.idleMs < idleMsMin) return;
    this.#running = this.#probe().finally(() => {
      this.#running = undefined;
    });
  }

  async #probe(): Promise<void> {
    this.#stallDetector.commitStarted(this);
    try {
      await this.#write();
    } catch (error) {
      // A lack of space or descriptors has a finding of its own.
      if (!(error instanceof DiskError) || (error.kind === "io" && !error.wantsRoom)) this.#onFailure(error);
    }
    this.#stallDetector.commitEnded(this);
    await this.#disk.unlink(probePath).catch(() => {});
  }

  /**
   * Writes one byte to the test file, and syncs it. An fsync without a write would not reach a device that has no
   * volatile cache.
   */
  async #write(): Promise<void> {
    const file = await openOrCreate(this.#disk, probePath);
    try {
      await file.write(new Uint8Array(1), 0);
      await file.sync();
    } finally {
      await file.close();
    }
  }
}
