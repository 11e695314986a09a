// Saves each step in a checkpoint, and then writes it to the target. Three steps overlap: one is being written, the
// next is being saved, and the sink fills a third.

import { hasCode } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { type Checkpoint, commitCheckpoint, type Progress, saveCheckpoint, stageCheckpoint } from "./checkpoint.ts";
import type { Directory } from "./context.ts";
import { offsetCount } from "./range.ts";
import { labelOf, type Replay } from "./replay.ts";
import type { ReplayProgress } from "./summary.ts";
import type { Sink } from "./targets/target.ts";

interface StepWriterOptions {
  readonly directory?: Directory | undefined;
  /** Aborts the replay's signal, so that a failed write interrupts reading and pacing. */
  readonly failure?: AbortController;
  readonly onProgress?: ((progress: ReplayProgress) => void) | undefined;
}

export class StepWriter {
  readonly sink: Sink;
  /** The monotonic time at which the current step began. */
  sealedMs = 0;
  /** The monotonic time at which a paced replay's next record is due. The replay cannot end before it. */
  dueMs = 0;
  readonly #replay: Replay;
  readonly #options: StepWriterOptions;
  readonly #clock: Clock;
  /** The time of this run's first step, and the number of offsets that were left then. */
  #start: { readonly ms: number; readonly remaining: number } | undefined;
  /**
   * Settles when the latest checkpoint is saved; `#writing` settles when its records are written to the target. A
   * failure carries over to all later checkpoints.
   */
  #saving: Promise<void> = Promise.resolve();
  #writing: Promise<void> = Promise.resolve();
  /** The checkpoint whose records are being written to the target, or have failed to be. */
  #unwritten: Checkpoint | undefined;

  constructor(replay: Replay, sink: Sink, options: StepWriterOptions = {}) {
    this.sink = sink;
    this.#replay = replay;
    this.#options = options;
    this.#clock = replay.varve.raw.ports.clock;
  }

  /** Waits for the previous checkpoint, and then starts to save and write the sink's records. */
  async seal(progress: Progress, isFinished = false): Promise<void> {
    await this.#saving;
    const step = this.sink.seal(progress.remaining);
    const checkpoint = { ...progress, ...labelOf(this.#replay), isFinished, step };
    this.#saving = this.#save({ ...checkpoint, step: step.reduced ?? step }, this.#writing);
    this.#writing = this.#saving.then(() => this.#write(checkpoint));
    this.#writing.catch((error: unknown) => this.#options.failure?.abort(error));
    this.sealedMs = this.#clock.monotonicMs();
  }

  /** Like `seal`, but resolves only when the target has the records. */
  async flush(progress: Progress, isFinished = false): Promise<void> {
    try {
      await this.seal(progress, isFinished);
      await this.#writing;
    } catch (error) {
      await this.#saveOmitted();
      throw error;
    }
    this.sealedMs = this.#clock.monotonicMs();
  }

  /**
   * Saves a checkpoint. Only the previous one can repeat its records, so it is replaced only once those are written
   * to the target.
   */
  async #save(checkpoint: Checkpoint, previousWrite: Promise<void>): Promise<void> {
    const { directory } = this.#options;
    if (directory === undefined) return previousWrite;
    try {
      await stageCheckpoint(this.#replay.varve, directory, checkpoint);
    } finally {
      await previousWrite;
    }
    await commitCheckpoint(directory, checkpoint);
  }

  /** Adds the omitted records to the checkpoint of a failed or aborted write, so that its resume needs no source. */
  async #saveOmitted(): Promise<void> {
    const { directory } = this.#options;
    if (directory === undefined || this.#unwritten?.step.reduced === undefined) return;
    // The reduced checkpoint stays valid if this fails, and the caller needs the write's error.
    await saveCheckpoint(this.#replay.varve, directory, this.#unwritten).catch(() => {});
  }

  async #write(checkpoint: Checkpoint): Promise<void> {
    const { step, counts, range } = checkpoint;
    const { held } = this.#replay;
    this.#unwritten = checkpoint;
    if (held !== undefined) held.isInDoubt = step.chunks.length > 0;
    try {
      await this.sink.write?.(step);
      this.#unwritten = undefined;
    } catch (error) {
      if (hasCode(error, "OUT_OF_ORDER_SEQUENCE_NUMBER")) await this.#replay.target.checkWritten?.(step, false);
      throw error;
    }
    if (held !== undefined) held.latest = { ...checkpoint, step: { state: step.state, chunks: [] } };
    const total = offsetCount(range.partitions);
    const remaining = offsetCount(checkpoint.remaining);
    this.#options.onProgress?.({ ...counts, total, remaining, timeLeftMs: this.#timeLeftMs(remaining) });
  }

  #timeLeftMs(remaining: number): number | undefined {
    const nowMs = this.#clock.monotonicMs();
    this.#start ??= { ms: nowMs, remaining };
    const done = this.#start.remaining - remaining;
    if (done === 0) return undefined;
    return Math.round(Math.max(((nowMs - this.#start.ms) * remaining) / done, this.dueMs - nowMs));
  }
}
