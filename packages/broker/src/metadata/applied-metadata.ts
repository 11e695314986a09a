// Applies committed metadata images one at a time, skipping to the latest so that no backlog
// builds.
// An image becomes visible to requests once its roles are assigned; its logs may follow later.

import { emptyImage, type MetadataImage } from "@varve/metadata";
import { untilAborted } from "@varve/runtime";
import { ImageHistory } from "./image-history.ts";

/**
 * Applies a metadata image to this broker, and resolves once the partitions' roles match it. `settled` resolves
 * after the disk work. Never rejects: the applier reports and retries its own failures.
 */
export type Applier = (image: MetadataImage) => Promise<{ readonly settled: Promise<void> }>;

interface Waiter {
  readonly index: number;
  /** Whether the caller waits for the disk work on logs too, and not only for the image and roles. */
  readonly isForLogs: boolean;
  readonly resolve: () => void;
}

export class AppliedMetadata {
  readonly #apply: Applier;
  #committed: MetadataImage = emptyImage;
  #committedIndex = 0;
  #image: MetadataImage = emptyImage;
  #index = 0;
  /**
   * The applied metadata changes whose disk work, such as creating logs, is still pending, oldest first. `after`
   * is the metadata index applied before each.
   */
  readonly #unsettled = new Set<{ readonly after: number }>();
  #isApplying = false;
  /** The callers that wait for a metadata index. The requests in flight bound their number. */
  readonly #waiters = new Set<Waiter>();
  /** The recordings of committed metadata images that are in progress, at most one for each admin change in flight. */
  readonly #histories = new Set<ImageHistory>();

  constructor(apply: Applier) {
    this.#apply = apply;
  }

  /** The metadata image from which requests are served. */
  get image(): MetadataImage {
    return this.#image;
  }

  /** The index of the last metadata log entry in `image`; 0 initially. */
  get index(): number {
    return this.#index;
  }

  /** The highest committed metadata index that this broker has received. */
  get committedIndex(): number {
    return this.#committedIndex;
  }

  /**
   * Accepts a committed metadata image for applying. Ignores one that is not newer, as after a switch to a lagging
   * controller.
   */
  commit(image: MetadataImage, index: number): void {
    if (index <= this.#committedIndex) return;
    this.#committed = image;
    this.#committedIndex = index;
    for (const history of this.#histories) history.add(image, index);
    if (!this.#isApplying) void this.#follow();
  }

  /** Records the committed images, from the current one on, until `work` settles. */
  async withHistory<Result>(work: (history: ImageHistory) => Promise<Result>): Promise<Result> {
    const history = new ImageHistory(this.#committed, this.#committedIndex);
    this.#histories.add(history);
    try {
      return await work(history);
    } finally {
      this.#histories.delete(history);
    }
  }

  /**
   * Resolves when the metadata up to `index` is applied, including the disk work on logs.
   * @throws the signal's reason when it aborts.
   */
  waitApplied(index: number, signal: AbortSignal): Promise<void> {
    return index <= this.#settledIndex() ? Promise.resolve() : this.#wait(index, true, signal);
  }

  /**
   * Resolves once this broker's metadata image, and its partitions' leader and follower roles, reflect the
   * metadata log up to at least `index`.
   * @throws the signal's reason.
   */
  waitImage(index: number, signal: AbortSignal): Promise<void> {
    return index <= this.#index ? Promise.resolve() : this.#wait(index, false, signal);
  }

  #wait(index: number, isForLogs: boolean, signal: AbortSignal): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const waiter: Waiter = { index, isForLogs, resolve };
    this.#waiters.add(waiter);
    return untilAborted(promise, signal).finally(() => this.#waiters.delete(waiter));
  }

  async #follow(): Promise<void> {
    this.#isApplying = true;
    while (this.#index < this.#committedIndex) {
      const [image, index] = [this.#committed, this.#committedIndex];
      const { settled } = await this.#apply(image);
      const change = { after: this.#index };
      this.#unsettled.add(change);
      this.#image = image;
      this.#index = index;
      this.#release(false);
      void settled.then(() => {
        this.#unsettled.delete(change);
        this.#release(true);
      });
    }
    this.#isApplying = false;
  }

  /**
   * The metadata index up to which all disk work is done. The work can finish out of order, so the oldest pending
   * change decides.
   */
  #settledIndex(): number {
    const [oldest] = this.#unsettled;
    return oldest === undefined ? this.#index : oldest.after;
  }

  #release(isForLogs: boolean): void {
    const index = isForLogs ? this.#settledIndex() : this.#index;
    for (const waiter of this.#waiters) {
      if (waiter.isForLogs !== isForLogs || waiter.index > index) continue;
      this.#waiters.delete(waiter);
      waiter.resolve();
    }
  }
}
