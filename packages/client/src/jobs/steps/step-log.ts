// Reads and appends the records of one job's steps and events. Layout: docs/formats/job-steps.md.

import { type KeyPosition, uncheckedEpoch } from "@varve/api";
import { encodeUtf8, hasCode, type Offset, queueHeaders, type StepOwner, stepKeyOf, tryParseJson } from "@varve/model";
import { decodeContent, keyHashOf, redrivenFrom } from "@varve/record";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { idOf, textOf } from "../../log/job-records/job-fields.ts";
import { appendBatchOf } from "../../log/keys/append-batch.ts";
import type { KeyCalls, KeyPlace } from "../../log/keys/key-calls.ts";
import { type Entry, type NewEntry, StepHistory } from "./step-history.ts";
import { StepUseError } from "./step-types.ts";

/** An append ends after the entry that reaches this size, and so stays within the default `max.message.bytes`. */
const appendBytesTarget = 524_288;
/** An upper bound on an entry's record without its value. */
const entryBytes = 8_192;
const pageRecordsMax = 10_000;

/** Makes one call about a job's key, and repeats it for as long as the caller is willing to wait. */
export type Persist = <Value>(call: (signal: AbortSignal | undefined) => Promise<Value>) => Promise<Value>;

/** Returns the job that this record is, or is a redriven copy of. */
export function stepOwnerOfJob(job: ConsumerRecord): StepOwner {
  const jobId = idOf(job);
  const { offset, timestamp } = firstRecordOf(job);
  return jobId === undefined ? { offset, timestamp } : { jobId };
}

function firstRecordOf(job: ConsumerRecord): { readonly offset: number; readonly timestamp: number } {
  return redrivenFrom(job, job.topicId!) ?? job;
}

/** One job's history, and the position in its partition up to which that is known. */
export class StepLog {
  history: StepHistory = new StepHistory();
  /** The most bytes of values that a read of the history keeps. An entry beyond that has an undefined `value`. */
  valueBytesMax: number = Number.POSITIVE_INFINITY;
  #valueBytes = 0;
  readonly #calls: KeyCalls;
  readonly #persist: Persist;
  readonly #place: KeyPlace;
  readonly #key: Uint8Array;
  /** Tells this job's entries from those of another job with its id. */
  readonly #tag: string;
  readonly #offset: number;
  readonly #firstOffset: number;
  readonly #isRestart: boolean;
  #position: KeyPosition | undefined;

  constructor(calls: KeyCalls, job: ConsumerRecord, persist: Persist) {
    const first = firstRecordOf(job);
    this.#calls = calls;
    this.#persist = persist;
    this.#place = { topic: job.topic, topicId: job.topicId!, partition: job.partition };
    this.#key = encodeUtf8(stepKeyOf(stepOwnerOfJob(job)));
    this.#tag = `${first.offset}/${first.timestamp}`;
    this.#offset = job.offset;
    this.#firstOffset = first.offset;
    this.#isRestart = textOf(job, queueHeaders.restart) !== undefined;
  }

  /** What a suspension sends, so that the leader can tell whether the job has missed a record. */
  get version(): KeyPosition & { readonly keyHash: number } {
    return { ...this.#position!, keyHash: keyHashOf(this.#key) };
  }

  /**
   * Reads the history for a worker. Retention keeps only what follows the job's record, so a redriven job first
   * copies its history to there.
   * @throws {StepUseError} if retention has deleted a part of it.
   */
  async open(nowMs: number): Promise<void> {
    await this.#readFrom(this.#offset);
    if (this.#isComplete) return;
    if (!(await this.readAll()) && !this.#isRestart) {
      const remedy = "to run it from its start, redrive it with restart (--restart)";
      throw new StepUseError(`retention has deleted the steps that this job took before it failed; ${remedy}`);
    }
    const copies = this.history.entries().filter(({ type }) => !this.#isRestart || type === "event");
    const last: NewEntry = { type: "redriven", offset: this.#offset, isRestart: this.#isRestart, atMs: nowMs };
    const left: NewEntry[] = [...copies, last];
    while (!this.#isComplete) left.splice(0, await this.append(left));
  }

  /** Reads whatever is left of the history, and changes nothing. @returns whether that is all of it. */
  async readAll(): Promise<boolean> {
    const readsFrom = (offset: number) => this.#readFrom(offset).then(() => true, ifDeleted);
    if (await readsFrom(this.#firstOffset)) return true;
    await this.#readFrom(undefined);
    const { history } = this;
    if (history.redriven !== undefined && (await readsFrom(history.redriven.offset))) return true;
    await this.#readFrom(undefined);
    return false;
  }

  /**
   * Appends the first of these entries, as many as fit, unless the job has a record that is not in `history` yet.
   * `history` then gets that record instead.
   * @returns how many were appended.
   */
  async append(entries: readonly NewEntry[]): Promise<number> {
    let [count, bytes] = [0, 0];
    while (count < entries.length && bytes < appendBytesTarget)
      bytes += entryBytes + (entries[count++]!.value?.length ?? 0);
    const some = entries.slice(0, count);
    const next = await this.#send(some, false);
    if (next === undefined) {
      await this.#read();
      return 0;
    }
    for (const [at, entry] of some.entries()) this.history.apply({ order: next.offset - count + at, ...entry });
    this.#position = next;
    return count;
  }

  /** Appends an entry that makes the job due, as an event does. */
  async wake(entry: NewEntry): Promise<void> {
    await this.#send([entry], true);
  }

  /** Waits for the job's next record, but not for ever. An abort leaves `history` as it is. */
  async follow(signal: AbortSignal): Promise<void> {
    await this.#readPage(true, signal);
  }

  get #isComplete(): boolean {
    return this.#firstOffset === this.#offset || (this.history.redriven?.offset ?? -1) >= this.#offset;
  }

  #readFrom(offset: number | undefined): Promise<void> {
    this.history = new StepHistory();
    this.#valueBytes = 0;
    this.#position = offset === undefined ? undefined : { offset: offset as Offset, epoch: uncheckedEpoch };
    return this.#read();
  }

  async #read(): Promise<void> {
    while (await this.#persist((signal) => this.#readPage(false, signal)));
  }

  /** @returns whether there may be more. */
  async #readPage(follows: boolean, signal: AbortSignal | undefined): Promise<boolean> {
    const read = { key: this.#key, after: this.#position, limit: pageRecordsMax, isLatest: false, follows };
    const { records, next, more } = await this.#calls.read(this.#place, read, signal);
    for (const { offset, timestampMs, content } of records) {
      // A copy, since a value would keep the whole response in memory.
      const record = decodeContent(content.slice(), Number.POSITIVE_INFINITY);
      const [text, event] = [textOf(record, queueHeaders.step), textOf(record, queueHeaders.event)];
      this.#valueBytes += record.value?.length ?? 0;
      const value = record.value !== null && this.#valueBytes > this.valueBytesMax ? undefined : record.value;
      const own = { order: offset, atMs: timestampMs, value };
      const stored = text === undefined ? undefined : (tryParseJson(text) as (Entry & { job?: string }) | undefined);
      if (stored?.job === this.#tag) this.history.apply({ ...own, ...stored });
      else if (stored?.type === "over" && stored.taken !== undefined) this.history.dropEvent(stored.taken);
      else if (text === undefined && event !== undefined) this.history.apply({ ...own, type: "event", name: event });
    }
    this.#position = next;
    return more;
  }

  /** @returns the position after the entries, or undefined if the job has a record that `history` lacks. */
  async #send(entries: readonly NewEntry[], wakes: boolean): Promise<KeyPosition | undefined> {
    const records = entries.map(({ value = null, ...entry }) => {
      const header = [queueHeaders.step, JSON.stringify({ ...entry, job: this.#tag })] as const;
      return { value, headers: wakes ? [header, [queueHeaders.event, ""] as const] : [header] };
    });
    const batch = appendBatchOf(this.#calls.context.ports, this.#key, records, []);
    const append = { batch, after: this.#position!, isUnconditional: wakes };
    return (await this.#persist((signal) => this.#calls.append(this.#place, append, { count: 0 }, signal))).next;
  }
}

function ifDeleted(error: unknown): false {
  if (hasCode(error, "OFFSET_OUT_OF_RANGE")) return false;
  throw error;
}
