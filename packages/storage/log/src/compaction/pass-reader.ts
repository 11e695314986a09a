// Reads a log's closed segments for one compaction pass, and ends the pass if the log changes under it.

import { CorruptionError, type Offset } from "@varve/model";
import { attributesOf, baseOffsetOf, batchSize, isTransactional, lastOffsetOf } from "@varve/record";
import { TimeSlicer } from "@varve/runtime";
import { AbortedBatches } from "../segments/committed/aborted-batches.ts";
import { readStored } from "../segments/reading/read.ts";
import { epochProblem } from "../segments/scanning/epoch-audit.ts";
import { type BatchVisitor, scanBatches } from "../segments/scanning/scan.ts";
import { findAborted } from "../segments/snapshots/abort-index.ts";
import type { LogState, SegmentView } from "../segments/state/state.ts";

/**
 * Ends a compaction pass whose log was closed, reset or repaired, or lost the segments that the pass was working
 * on.
 */
export class PassAborted extends Error {}

export class PassReader {
  readBytes = 0;
  readonly #state: LogState;
  readonly #isOnline: () => boolean;
  readonly #aborts: number;

  constructor(state: LogState, isOnline: () => boolean) {
    this.#state = state;
    this.#isOnline = isOnline;
    this.#aborts = state.cleaner.aborts;
  }

  /**
   * Calls `visit` for each verified batch that overlaps `range`, and yields to the event loop now and then.
   * `visit` may lower `range.below`. Its `isAborted` argument is final only below the last stable offset.
   * @throws {CorruptionError} if a batch is corrupt or missing: compacting past it would hide the loss.
   */
  async scan(
    segments: readonly SegmentView[],
    range: { readonly from: number; readonly below: number },
    visit: (batch: Uint8Array, isAborted: boolean) => void | Promise<void>,
  ): Promise<void> {
    const state = this.#state;
    const { clock } = state.context.ports;
    const verify: BatchVisitor = (bytes, at) => {
      if (baseOffsetOf(bytes, at) >= range.below) return "stop-before";
      const problem = epochProblem(state, bytes, at);
      return problem === undefined ? "continue" : { problem };
    };
    for (const segment of segments) {
      const { base, end, path, bytes } = segment;
      if (end <= range.from || base >= range.below) continue;
      this.check(segment);
      const done = await scanBatches(state.context, path, { bytes: 0, offset: base }, bytes, verify, async (run) => {
        const slicer = new TimeSlicer(clock);
        let aborted: AbortedBatches | undefined;
        for (let at = 0; at < run.length && baseOffsetOf(run, at) < range.below; at += batchSize(run, at)) {
          if (lastOffsetOf(run, at) < range.from) continue;
          if (isTransactional(attributesOf(run, at))) aborted ??= await this.#findAborted(baseOffsetOf(run, at), end);
          const pending = visit(run.subarray(at, at + batchSize(run, at)), aborted?.rangeOf(run, at) !== undefined);
          if (pending !== undefined) await pending;
          if (slicer.shouldYield) await slicer.yieldNow();
        }
        this.readBytes += run.length;
        this.check(segment);
      });
      const reached = done.offset as Offset;
      if (reached >= Math.min(end, range.below) && reached <= end) continue;
      this.check(segment);
      // A regular read reports the corruption, which starts a repair from the other replicas.
      await readStored(state, reached, 1, end);
      throw (
        done.readError ??
        new CorruptionError(path, done.bytes, done.problem || `the segment ends at offset ${reached}, not at ${end}`)
      );
    }
  }

  /**
   * Checks that the compaction pass may go on, and that `segment` still exists.
   * @throws {PassAborted}
   */
  check(segment?: SegmentView): void {
    const { cleaner, logStart } = this.#state;
    const isDeleted = segment !== undefined && segment.end <= logStart;
    if (isDeleted || cleaner.aborts !== this.#aborts || !this.#isOnline()) throw new PassAborted();
  }

  /**
   * Finds the aborted transactions in [from, below).
   * @throws {PassAborted} if a truncation or deletion may have changed the result.
   */
  async #findAborted(from: number, below: number): Promise<AbortedBatches> {
    const state = this.#state;
    const { generation } = state;
    if (state.isRestoringProducers) throw new PassAborted();
    const ranges = await findAborted(state, from, below);
    if (state.generation !== generation) throw new PassAborted();
    return new AbortedBatches(ranges);
  }
}
