// The first half of a compaction pass: finds the records that the dirty part of a log supersedes.

import { queueHeaders, type Steps, type TopicId } from "@varve/model";
import { attributesOf, isControl, isRedrivenCopy, RecordReader } from "@varve/record";
import { runInSteps } from "@varve/runtime";
import { isTransient } from "../io/disk-errors.ts";
import type { LogState } from "../segments/state/state.ts";
import type { CleaningRules } from "./batch-cleaner.ts";
import type { KeyMap } from "./key-map.ts";
import { KeySpill } from "./key-spill.ts";
import type { PassReader } from "./pass-reader.ts";

type Found = Pick<CleaningRules, "superseded" | "endOffset">;

const markHeaders = [queueHeaders.onlyGroup, queueHeaders.onlyGroupScope];

/**
 * Whether the reader's record is a dead letter that was sent back for one reader only. Such a copy repeats an old
 * value, and must not supersede the key's latest one.
 */
function isRedriven(reader: RecordReader, topicId: TopicId | undefined): boolean {
  if (reader.headerCount < markHeaders.length || topicId === undefined) return false;
  const headers = reader.headers(markHeaders);
  if (headers.length === 0) return false;
  return isRedrivenCopy({ key: reader.key, value: reader.value, headers }, topicId);
}

export class KeySearch {
  /**
   * The temporary files for the record keys that did not fit into memory, if any. The compaction pass deletes them
   * at its end.
   */
  spill: KeySpill | undefined;
  readonly #state: LogState;
  readonly #log: PassReader;
  readonly #map: KeyMap;
  readonly #reader: RecordReader;

  constructor(state: LogState, log: PassReader, map: KeyMap) {
    this.#state = state;
    this.#log = log;
    this.#map = map;
    this.#reader = new RecordReader(state.context.ports.compression);
  }

  /**
   * Finds the records that are superseded by the uncompacted records below `target`, or by as many of those as
   * memory and disk space allow.
   * @param reserveBytes the free disk space below which the broker rejects writes.
   */
  async run(target: number, reserveBytes: number): Promise<Found> {
    const state = this.#state;
    const from = Math.min(target, Math.max(state.cleaner.cleanedOffset, state.logStart));
    const mapped = await this.#inMemory(from, target);
    if (mapped.endOffset === target) return mapped;
    const copyBytes = Math.min(state.config["segment.bytes"], state.closedBytes);
    this.spill = new KeySpill(state, this.#map, target - from, reserveBytes + copyBytes);
    try {
      return await this.#onDisk(this.spill, from, target);
    } catch (error) {
      if (!isTransient(error)) throw error;
      // A nearly full disk needs compaction most, so it gets several passes instead.
      await this.spill.delete();
      return this.#inMemory(from, target);
    }
  }

  async #inMemory(from: number, target: number): Promise<Found> {
    const map = this.#map;
    const reader = this.#reader;
    const range = { from, below: target };
    map.reset(from, target - from);
    await this.#scanRecords(range, () => {
      const { window, keyAt, keyLength, offset } = reader;
      const isMapped = offset < range.below && keyLength >= 0 && this.#supersedes(from);
      if (isMapped && !map.put(window, offset, keyAt, keyAt + keyLength)) range.below = offset;
      return offset >= range.below;
    });
    const has = ({ window, keyAt, keyLength, offset }: RecordReader) =>
      map.get(window, keyAt, keyAt + keyLength) > offset;
    return { superseded: { has }, endOffset: range.below };
  }

  async #onDisk(spill: KeySpill, from: number, target: number): Promise<Found> {
    const { closed, logStart, context } = this.#state;
    const reader = this.#reader;
    const add = () => reader.offset < target && reader.keyLength >= 0 && spill.add(reader, this.#supersedes(from));
    const start = closed.find(({ end }) => end > logStart)?.base ?? target;
    await this.#scanRecords({ from: start, below: target }, add, async () => {
      do await spill.flush();
      while (await runInSteps(context.ports.clock, reader.scan(add)));
    });
    return { superseded: spill, endOffset: await spill.join(from, target, () => this.#log.check()) };
  }

  /**
   * Whether the reader's current record is in the uncompacted part of the log, and replaces the earlier records
   * with its key.
   */
  #supersedes(dirtyFrom: number): boolean {
    return this.#reader.offset >= dirtyFrom && !isRedriven(this.#reader, this.#state.topicId);
  }

  /**
   * Moves the reader over the committed records of the batches that overlap `range`.
   * @param visit returns true to leave the rest of the batch to `onStop`.
   */
  #scanRecords(
    range: { readonly from: number; readonly below: number },
    visit: () => boolean,
    onStop?: () => Promise<void>,
  ): Promise<void> {
    const reader = this.#reader;
    function* scanBatch(batch: Uint8Array): Steps<boolean> {
      return (yield* reader.tryOpen(batch)) && (yield* reader.scan(visit));
    }
    const finish = (hasStopped: boolean) => (hasStopped ? onStop?.() : undefined);
    return this.#log.scan([...this.#state.closed], range, (batch, isAborted) => {
      if (isAborted || isControl(attributesOf(batch, 0))) return undefined;
      const hasStopped = runInSteps(this.#state.context.ports.clock, scanBatch(batch));
      return hasStopped instanceof Promise ? hasStopped.then(finish) : finish(hasStopped);
    });
  }
}
