// The handler of a pipeline with state. It repartitions a record or passes it to the operator, and
// moves stream time with it.

import { ClusterError, type Offset, partitionKey } from "@varve/model";
import type { ClientContext } from "../../client-context.ts";
import { ConsumerRecord } from "../../consumer/consumer-record.ts";
import { describeValue } from "../../errors/describe-value.ts";
import type { OwnedPartition } from "../../group/owned-partition.ts";
import type { PipelineHandler, PipelineOptions } from "../../transaction/options.ts";
import { InvalidRecordError } from "../../typed/errors.ts";
import { decodingHandler } from "../../typed/handlers.ts";
import type { TopicReader } from "../../typed/topic-reader.ts";
import { type TypedPipelineTransaction, typedPipelineHandler } from "../../typed/transactions.ts";
import { rebuildAdvice } from "../errors.ts";
import { dueOf, type Entry } from "../stores/entry.ts";
import { leapMsMax, noTime, observe } from "./event-clock.ts";
import { type Redriven, redrivenOf } from "./letter-mark.ts";
import type { Operator } from "./operator.ts";
import { checkKey, keyOf, lateCopyOf, originalOf, repartitionCopyOf } from "./origin.ts";
import type { PartitionState, Result } from "./partition-state.ts";
import type { Task } from "./task.ts";
import type { StateTopics } from "./topics.ts";

/** The latest time of a `Date`. */
const eventTimeMsMax = 8_640_000_000_000_000;
const utf8 = new TextEncoder();

export class Processor {
  readonly topics: StateTopics;
  readonly operator: Operator;
  /** As the untyped pipeline takes them. */
  readonly options: PipelineOptions;
  /** Whether a failed attempt can be followed by another step of the same transaction. */
  readonly mayRetry: boolean;
  readonly #context: ClientContext;
  readonly #reader: TopicReader | undefined;
  readonly #decodeAndApply: PipelineHandler;
  readonly #emit: PipelineHandler;
  readonly #warned = new Set<string>();
  /** What the current call of `handle` works on. */
  #task!: Task;
  #input!: OwnedPartition;
  #result: Result | undefined;
  #raw!: ConsumerRecord;
  #groupKey: string | undefined;
  #wallMs = 0;

  constructor(
    context: ClientContext,
    options: PipelineOptions,
    reader: TopicReader | undefined,
    topics: StateTopics,
    operator: Operator,
  ) {
    const apply = typedPipelineHandler(context, (record, tx) => this.#apply(record, tx));
    this.topics = topics;
    this.operator = operator;
    this.mayRetry = mayRetry(options);
    this.#context = context;
    this.#reader = reader;
    [this.options, this.#decodeAndApply] = decodingHandler(reader, options, apply, options.deadLetter !== undefined);
    this.#emit = typedPipelineHandler(context, (_, tx) => this.#result!.emit(tx));
  }

  /** Prepares the next call of `handle`: for a record of `input`, or else for `result`. */
  select(task: Task, input: OwnedPartition, result: Result | undefined): void {
    this.#task = task;
    this.#input = input;
    this.#result = result;
  }

  readonly handle: PipelineHandler = (record, tx) => {
    if (this.#result !== undefined) return this.#emit(record, tx);
    const redriven = record.headers.length === 0 ? undefined : redrivenOf(record, this.topics);
    if (redriven !== undefined && !this.#takes(redriven)) return undefined;
    this.#raw = redriven?.record ?? record;
    this.#groupKey = undefined;
    if (record.topic === this.topics.repartition && !this.#unwrap(this.#raw, redriven !== undefined)) return undefined;
    if (record.value === null && record.topic === this.topics.table)
      return this.operator.onTombstone!(this.#task.state!, record);
    return this.#decodeAndApply(this.#raw, tx);
  };

  /** The result as the record that `onError`, a `HandlerError` and a dead letter show. */
  recordOf({ partition, state }: Task, result: Result): ConsumerRecord {
    const isShown = this.mayRetry || this.options.onError !== undefined;
    const [keyBytes, value] = isShown ? [utf8.encode(result.key), utf8.encode(result.json)] : [null, null];
    const offset = state!.store.checkpoint!.offset as Offset;
    return new ConsumerRecord(this.topics.changelogName, partition, offset, -1, keyBytes, value, []);
  }

  /** Closes or expires a due entry. */
  close(state: PartitionState, key: string, entry: Entry): Result | undefined {
    const { eventTime, onDue } = this.operator;
    if (eventTime !== undefined) state.header.closedMs = Math.max(state.header.closedMs, dueOf(entry));
    if (onDue !== undefined) return onDue(state, key, entry);
    state.put(key, null);
    return undefined;
  }

  /** The time by which inputs are merged. A redriven record, or one without a usable time, goes first, so that it holds up no other. */
  async mergeTimeOf(record: ConsumerRecord): Promise<number> {
    const { operator, topics } = this;
    if (redrivenOf(record, topics) !== undefined) return noTime;
    try {
      const raw = record.topic === topics.repartition ? originalOf(record).raw : record;
      const isComputed = operator.time !== undefined && raw.topic !== topics.table;
      const read = isComputed ? ((await this.#reader?.read(raw)) ?? raw) : raw;
      if (read instanceof InvalidRecordError) return noTime;
      const timeMs = isComputed ? this.#eventTimeOf(read) : raw.timestamp;
      return timeMs > this.#context.ports.clock.wallMs() + leapMsMax ? noTime : timeMs;
    } catch {
      // The record's own attempt reports the failure.
      return noTime;
    }
  }

  /** Sets the time with which the following records are compared. */
  readWallClock(): number {
    this.#wallMs = Math.floor(this.#context.ports.clock.wallMs());
    return this.#wallMs;
  }

  countLate(count: number): void {
    if (count === 0) return;
    const { eventTime, onLate } = this.operator;
    onLate?.(count);
    this.#context.log.write("info", "late records", { event: "records.late", group: this.topics.id, count });
    if (eventTime!.lateTopic !== undefined) return;
    const problem = "a record arrived after its window had closed, and is not in the results";
    this.warnOnce(
      "records.dropped",
      `${problem}; raise graceMs, or keep such records with lateTopic; if their producer pauses, raise idleMs`,
    );
  }

  readonly warnOnce = (event: string, message: string): void => {
    if (this.#warned.has(event)) return;
    this.#warned.add(event);
    this.#context.warn(`pipeline ${this.topics.id}: ${message}`, { event, group: this.topics.id });
  };

  #takes({ record, isOutdated }: Redriven): boolean {
    const skipped = `a redriven record of ${record.topic} is skipped`;
    if (isOutdated) this.warnOnce("letters.outdated", `${skipped}, since it failed before the state was rebuilt`);
    else if (record.topic === this.topics.table)
      this.warnOnce("letters.rows", `${skipped}, since it could replace a newer row; write the row again`);
    else return true;
    return false;
  }

  /** @param isRedriven puts it out of its source's order. @returns false if the state includes it already. */
  #unwrap(copy: ConsumerRecord, isRedriven: boolean): boolean {
    const { raw, source } = originalOf(copy);
    const state = this.#task.state!;
    this.#raw = raw;
    this.#groupKey = keyOf(copy);
    if (isRedriven) return true;
    if (raw.offset >= (state.header.offsets[source] ?? 0)) {
      state.include(source, raw.offset + 1);
      return true;
    }
    const problem = `${raw.topic}-${raw.partition} is read again at offset ${raw.offset}, as after a seek`;
    const advice = `records that the state includes are skipped; to count them again, ${rebuildAdvice(this.topics.id)}`;
    this.warnOnce("records.repeated", `${problem}; ${advice}`);
    return false;
  }

  #apply(record: ConsumerRecord, tx: TypedPipelineTransaction): unknown {
    const { operator, topics } = this;
    const { eventTime } = operator;
    const { state, clock } = this.#task;
    const raw = this.#raw;
    const timeMs = eventTime === undefined ? raw.timestamp : this.#eventTimeOf(record);
    const { seenMs } = clock;
    // Behind a repartition topic, the sources keep the time.
    if (eventTime !== undefined && this.#groupKey === undefined) {
      if (!observe(clock, timeMs, timeMs > this.#wallMs ? this.readWallClock() : this.#wallMs))
        this.#warnOfFuture(timeMs);
      if (state !== undefined)
        state.header.closedMs = Math.max(state.header.closedMs, clock.timeMs - eventTime.graceMs);
    }
    if (state === undefined) {
      const key = operator.groupBy!(record);
      checkKey("the result of groupBy", key);
      return tx.send(topics.repartition!, repartitionCopyOf(raw, key, partitionKey(this.#input.id)));
    }
    const late = () => {
      state.lateCount += 1;
      // Late records must not keep the open windows from closing.
      clock.seenMs = seenMs;
      return eventTime!.lateTopic === undefined ? undefined : tx.send(eventTime!.lateTopic, lateCopyOf(raw));
    };
    const firstInputOffset = this.#task.inputs[0]!.progress!.offset;
    return operator.onRecord({ state, record, raw, groupKey: this.#groupKey, timeMs, firstInputOffset, tx, late });
  }

  #eventTimeOf(record: ConsumerRecord): number {
    const timeMs = this.operator.time === undefined ? record.timestamp : this.operator.time(record);
    if (typeof timeMs === "number" && timeMs >= 0 && timeMs <= eventTimeMsMax) return Math.floor(timeMs);
    const expected = "expected milliseconds since the Unix epoch, as from Date.parse";
    throw new ClusterError("INVALID_RECORD", `the event time is ${describeValue(timeMs)}; ${expected}`);
  }

  #warnOfFuture(timeMs: number): void {
    const { topic, partition, offset } = this.#raw;
    const seconds = Math.round((timeMs - this.#wallMs) / 1_000);
    const problem = `${topic}-${partition} offset ${offset} is ${seconds} s ahead of this machine's clock`;
    this.warnOnce("records.future", `${problem}; such records join their windows, but close none; check the clocks`);
  }
}

export function mayRetry({ retry, deadLetter }: { readonly retry?: unknown; readonly deadLetter?: unknown }): boolean {
  return retry !== undefined || deadLetter !== undefined;
}
