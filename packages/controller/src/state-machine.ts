// Holds the controller's two images: the committed one, which is published, and the accepted one,
// which adds uncommitted records and feeds the next decision.

import {
  decodeRecords,
  emptyImage,
  hasManyTopics,
  isSlowToReplay,
  type MetadataImage,
  type MetadataRecord,
  replay,
  replayAll,
} from "@varve/metadata";
import { InvariantError, invariant } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { stepBudgetMs, turn } from "@varve/runtime";
import type { LogEntry, LogSnapshot } from "./metadata-log.ts";
import { type Replayed, replayInSteps } from "./replay-in-steps.ts";

export class StateMachine {
  private committedImage: MetadataImage = emptyImage;
  private acceptedImage: MetadataImage = emptyImage;
  /**
   * The metadata after each entry that this leader has proposed in `acceptedTerm` and that is not committed yet,
   * in order.
   */
  private steps: Replayed[] = [];
  private acceptedTerm: number | undefined;
  /**
   * The metadata that `prepare` has computed by replaying the next log entry ahead of time. It is kept until that
   * entry commits.
   */
  private prepared: (Replayed & { readonly index: number }) | undefined;
  private index = 0;
  private term = 0;
  private records = 0;
  private bytes = 0;

  get committed(): MetadataImage {
    return this.committedImage;
  }

  get accepted(): MetadataImage {
    return this.acceptedImage;
  }

  /** The index of the last log entry in the committed image. */
  get committedIndex(): number {
    return this.index;
  }

  /** The term of the last log entry in the committed image. */
  get committedTerm(): number {
    return this.term;
  }

  /** The number of records that were committed since the last snapshot was taken or installed. */
  get recordsSinceSnapshot(): number {
    return this.records;
  }

  /** The size of the log entries that were committed since the last snapshot was taken or installed. */
  get bytesSinceSnapshot(): number {
    return this.bytes;
  }

  /**
   * Resets the counts of records and bytes since the last snapshot. Call when starting a snapshot of the current
   * state.
   */
  noteSnapshot(): void {
    this.records = 0;
    this.bytes = 0;
  }

  /**
   * Applies one decision's records, a non-empty entry of `term`, to the accepted image: the metadata including
   * uncommitted changes.
   * @param after the result, if the caller has computed it.
   */
  accept(records: readonly MetadataRecord[], term: number, after?: MetadataImage): void {
    invariant(
      this.steps.length === 0 || this.acceptedTerm === term,
      `entries of terms ${this.acceptedTerm} and ${term} are both in flight`,
    );
    this.acceptedTerm = term;
    this.acceptedImage = after ?? replayAll(this.acceptedImage, records);
    this.steps.push({ after: this.acceptedImage, recordCount: records.length });
  }

  /** Discards the uncommitted metadata records, so that the next decision sees only committed state. */
  revertToCommitted(): void {
    this.steps = [];
    this.acceptedTerm = undefined;
    this.acceptedImage = this.committedImage;
  }

  /** Whether an entry takes long to replay although it is small, and so needs `prepare`. */
  isSlow({ term, payload }: LogEntry): boolean {
    const image = this.committedImage;
    if (this.acceptedTerm === term || payload.length === 0 || !hasManyTopics(image)) return false;
    return [...decodeRecords(payload)].some((record) => isSlowToReplay(image, record));
  }

  /** Replays the next entry in time slices, so that its `commit` is quick. Changes nothing visible. */
  async prepare({ index, term, payload }: LogEntry, clock: Clock): Promise<void> {
    if (this.acceptedTerm === term) return;
    this.prepared = { index, ...(await replayInSteps(this.committedImage, decodeRecords(payload), clock)) };
  }

  commit(entry: LogEntry): void {
    invariant(entry.index === this.index + 1, `entry ${entry.index} of the metadata log follows ${this.index}`);
    this.index = entry.index;
    this.term = entry.term;
    this.bytes += entry.payload.length;
    if (entry.payload.length > 0) this.apply(entry);
    if (this.steps.length === 0) this.revertToCommitted();
  }

  /** Replaces the state with a snapshot, yielding to the event loop between parts. */
  async install(snapshot: LogSnapshot, clock: Clock): Promise<void> {
    let image = emptyImage;
    let stepEndMs = clock.monotonicMs() + stepBudgetMs;
    for (const part of snapshot.parts) {
      for (const record of decodeRecords(part)) image = replay(image, record);
      if (clock.monotonicMs() < stepEndMs) continue;
      await turn(clock);
      stepEndMs = clock.monotonicMs() + stepBudgetMs;
    }
    this.committedImage = image;
    this.index = snapshot.index;
    this.term = snapshot.term;
    this.noteSnapshot();
    this.revertToCommitted();
  }

  private apply(entry: LogEntry): void {
    if (this.acceptedTerm === entry.term) {
      // A term has one leader, so this is our oldest pending entry. Reuse its precomputed image.
      const step = this.steps.shift();
      if (step === undefined)
        throw new InvariantError(`entry ${entry.index} of our own term ${entry.term} was not proposed here`);
      this.committedImage = step.after;
      this.records += step.recordCount;
      return;
    }
    invariant(
      this.steps.length === 0,
      `entry ${entry.index} of term ${entry.term} comes before our own of term ${this.acceptedTerm}`,
    );
    const { prepared } = this;
    this.prepared = undefined;
    if (prepared?.index === entry.index) {
      this.committedImage = prepared.after;
      this.records += prepared.recordCount;
      return;
    }
    for (const record of decodeRecords(entry.payload)) {
      this.committedImage = replay(this.committedImage, record);
      this.records += 1;
    }
  }
}
