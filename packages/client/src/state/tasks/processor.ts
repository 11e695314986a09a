// The handler of a pipeline with state. It repartitions a record or passes it to the operator, and
// moves stream time with it.

import { ClusterError, encodeUtf8, type Offset } from "@varve/model";
import { describeValue } from "../../base/errors/describe-value.ts";
import { rebuildAdvice } from "../../base/errors/state-errors.ts";
import { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { PipelineHandler, PipelineOptions } from "../../log/transaction/options.ts";
import { decodingHandler } from "../../log/typed/handlers.ts";
import type { TopicReader } from "../../log/typed/topic-reader.ts";
import { type TypedPipelineTransaction, typedPipelineHandler } from "../../log/typed/transactions.ts";
import { dueOf, type Entry, never } from "../stores/entry.ts";
import { latestOf, leapMsMax, noTime, observe } from "../time/event-clock.ts";
import type { InputQueue, QueuedRecord } from "./input-queue.ts";
import { DefaultLateTopic } from "./late-topic.ts";
import { type Redriven, redrivenOf } from "./letter-mark.ts";
import type { Operator, OperatorHost } from "./operator.ts";
import { checkKey, keyOf, lateCopyOf, type Original, originalOf, repartitionCopyOf } from "./origin.ts";
import type { PartitionState, Result } from "./partition-state.ts";
import { RecordTimes } from "./record-times.ts";
import { checkCopiedRecord, includeInOrigin, sourceOf } from "./replaced-input.ts";
import type { Task } from "./task.ts";
import type { StateTopics } from "./topics.ts";

/**
 * The range of event times that were probably given in seconds by mistake. Read as milliseconds,
 * they are early in 1970.
 */
const seconds = { min: 1e9, max: 1e10 };

export class Processor {
  readonly topics: StateTopics;
  readonly operator: Operator;
  /**
   * The options of the consume-transform-produce loop that feeds this processor with undecoded
   * records.
   */
  readonly options: PipelineOptions;
  /**
   * Whether the transaction can continue after the handler fails, as with `retry` or `deadLetter`.
   * The state then needs savepoints.
   */
  readonly mayRetry: boolean;
  /**
   * Whether the pipeline needs its records' event times, either to merge several inputs in time order
   * or to close windows and expire keys.
   */
  readonly isTimed: boolean;
  readonly times: RecordTimes;
  readonly defaultLateTopic: DefaultLateTopic | undefined;
  readonly warnOnce: OperatorHost["warnOnce"];
  /**
   * Called with each state key that the handler uses, and with the record key that decided the input record's
   * partition. It serves the warning about state keys that belong to another partition.
   */
  onStateKey: (task: Task, key: string, recordKey: string | Uint8Array | null) => void = () => {};
  readonly #onKey = (key: string): void => this.onStateKey(this.#task, key, this.#groupKey ?? this.#raw.key);
  readonly #context: ClientContext;
  readonly #host: OperatorHost;
  readonly #applyDecoded: PipelineHandler;
  readonly #decodeAndApply: PipelineHandler;
  readonly #emit: PipelineHandler;
  /** The input partitions and state to which the record or result being handled belongs. */
  #task!: Task;
  #input!: InputQueue;
  #result: Result | undefined;
  #queued!: QueuedRecord;
  #original: Original | undefined;
  #raw!: ConsumerRecord;
  #groupKey: string | undefined;
  #wallMs = 0;
  /**
   * How many records this pipeline instance has received too late, as after their window had closed.
   * `warnedAt` is what `count` was at the last warning about them.
   */
  #late = { count: 0, warnedAt: 0 };

  constructor(
    context: ClientContext,
    options: PipelineOptions,
    reader: TopicReader | undefined,
    topics: StateTopics,
    operator: Operator,
    host: OperatorHost,
  ) {
    const apply = typedPipelineHandler(context, (record, tx) => this.#apply(record, tx));
    this.topics = topics;
    this.operator = operator;
    this.mayRetry = mayRetry(options);
    this.#context = context;
    this.isTimed = operator.eventTime !== undefined || topics.inputs.length > 1 || topics.lockTopic !== undefined;
    this.times = new RecordTimes(topics, operator, reader);
    if (topics.defaultLateName !== undefined)
      this.defaultLateTopic = new DefaultLateTopic(context, topics.defaultLateName, host);
    this.warnOnce = host.warnOnce;
    this.#host = host;
    this.#applyDecoded = apply;
    [this.options, this.#decodeAndApply] = decodingHandler(reader, options, apply, options.deadLetter !== undefined);
    this.#emit = typedPipelineHandler(context, (_, tx) => this.#result!.emit(tx));
  }

  /** Sets the record that the next call of `handle` processes, with its input partition and state. */
  selectRecord(task: Task, input: InputQueue, queued: QueuedRecord): void {
    this.#task = task;
    this.#input = input;
    this.#queued = queued;
    this.#result = undefined;
  }

  /**
   * Makes the next call of `handle` emit a result, such as a closed window, instead of processing a
   * record.
   */
  selectResult(task: Task, result: Result): void {
    this.#task = task;
    this.#result = result;
  }

  /**
   * Whether the state changes of the last handler call can be rolled back without aborting the
   * transaction. False if the call may have modified a cached value in place.
   */
  get canUndo(): boolean {
    return this.#task.state?.deferred?.isChanged !== true;
  }

  readonly handle: PipelineHandler = (record, tx) => {
    if (this.#result !== undefined) return this.#emit(record, tx);
    const redriven = record.headers.length === 0 ? undefined : redrivenOf(record, this.topics);
    this.#raw = redriven?.record ?? record;
    this.#groupKey = this.#original = undefined;
    if (record.topic === this.topics.repartition && !this.#unwrap(this.#raw, redriven !== undefined)) return undefined;
    if (redriven !== undefined && !this.#acceptsRedriven(redriven)) return undefined;
    const raw = this.#raw;
    if (redriven === undefined && raw.topic !== this.topics.table) this.#checkCopy();
    if (raw.topic === this.topics.table && (raw.value === null || this.#task.isSource))
      return this.#applyDecoded(raw, tx);
    const { decoded } = this.#queued;
    // An attempt may change the value, so the next one decodes it again.
    this.#queued.decoded = undefined;
    return decoded === undefined ? this.#decodeAndApply(raw, tx) : this.#applyDecoded(decoded, tx);
  };

  /**
   * Wraps a result, such as a closed window, in a record for `onError`, `HandlerError` and the
   * dead-letter topic.
   */
  recordOf({ partition, state }: Task, result: Result): ConsumerRecord {
    const isShown = this.mayRetry || this.options.onError !== undefined;
    const [keyBytes, value] = isShown ? [encodeUtf8(result.key), encodeUtf8(result.json)] : [null, null];
    const offset = state!.store.checkpoint!.offset as Offset;
    return new ConsumerRecord(this.topics.changelogName, partition, offset, -1, keyBytes, value, []);
  }

  /**
   * Closes a window, fires a timer or expires a key whose time has come.
   * @returns the result to pass to the application, if any.
   */
  close(state: PartitionState, key: string, entry: Entry): Result | undefined {
    const { eventTime, onDue } = this.operator;
    if (eventTime !== undefined) state.header.closedMs = Math.max(state.header.closedMs, dueOf(entry));
    if (onDue !== undefined) return onDue(state, key, entry);
    state.put(key, null);
    return undefined;
  }

  /** Whether an event time is too far ahead of the wall clock to advance stream time. */
  isFuture(timeMs: number): boolean {
    return timeMs > this.#wallMs + leapMsMax && timeMs > this.readWallClock() + leapMsMax;
  }

  /**
   * Advances a partition's stream time to `placeMs`, a record's event time corrected for clocks that
   * run ahead. Windows whose grace period has passed by then count as closed.
   */
  advanceTime({ clock, state, keepsTime, drainedMs }: Task, placeMs: number, original: Original | undefined): void {
    const { eventTime } = this.operator;
    if (placeMs === noTime) return;
    const wallMs = placeMs > this.#wallMs ? this.readWallClock() : this.#wallMs;
    // A first backlog may be an import that is still running. `TimeKeeper` learns when it was written.
    const arrivedAfterMs = clock.seenMs === noTime ? wallMs : Math.max(clock.seenMs, drainedMs);
    const isCounted = observe(clock, placeMs, wallMs, arrivedAfterMs);
    if (isCounted && eventTime?.trustsLeaps) clock.timeMs = latestOf(clock);
    const streamMs = keepsTime ? clock.timeMs : original?.streamMs;
    if (state !== undefined && eventTime !== undefined && streamMs !== undefined)
      state.header.closedMs = Math.max(state.header.closedMs, streamMs - eventTime.graceMs - eventTime.marginMs);
  }

  /**
   * Reads the wall clock, and caches the time for checking the event times of the following
   * records.
   */
  readWallClock(): number {
    this.#wallMs = Math.floor(this.#context.ports.clock.wallMs());
    return this.#wallMs;
  }

  countLate(count: number): void {
    if (count === 0) return;
    this.operator.onLate?.(count);
    this.#context.log.write("info", "late records", { event: "records.late", group: this.topics.id, count });
    this.#late.count += count;
    if (this.#late.count >= 10 * this.#late.warnedAt) this.warnOfLate();
  }

  /** Reports the number of late records, if it has risen since the last warning. */
  warnOfLate(): void {
    const { eventTime } = this.operator;
    const late = this.#late;
    if (late.count === late.warnedAt || eventTime!.lateTopic !== undefined) return;
    late.warnedAt = late.count;
    const counted = `${late.count} late record${late.count === 1 ? "" : "s"} so far`;
    const fields = { event: "records.dropped", group: this.topics.id, count: late.count };
    const parts = [eventTime!.lateWarning, this.defaultLateTopic?.whereabouts ?? []].flat();
    this.#context.warn(`pipeline ${this.topics.id}: ${counted}: ${parts.join("; ")}`, fields);
  }

  #checkCopy(): void {
    const { state } = this.#task;
    if (state === undefined) return;
    const source = this.#original?.source;
    const topicId = source === undefined ? this.#input.partition.id.topicId : source.slice(0, source.lastIndexOf("-"));
    checkCopiedRecord(this.#host, state.header, topicId, this.#raw);
    includeInOrigin(state, this.#input, this.#queued.record);
  }

  #acceptsRedriven({ isOutdated }: Redriven): boolean {
    const record = this.#raw;
    const skipped = `a redriven record of ${record.topic} is skipped`;
    if (isOutdated) this.warnOnce("letters.outdated", `${skipped}, since it failed before the state was rebuilt`);
    else if (record.topic === this.topics.table)
      this.warnOnce("letters.rows", `${skipped}, since it could replace a newer row; write the row again`);
    else return true;
    return false;
  }

  /**
   * Extracts the input record from its copy in the repartition topic, and makes it the record being
   * processed.
   * @param isRedriven whether the record was put back from the dead-letter topic. Its old input offset
   * would make it look like a duplicate, so that check is skipped.
   * @returns false if the record is a duplicate, which has already been applied to the state.
   */
  #unwrap(copy: ConsumerRecord, isRedriven: boolean): boolean {
    this.#original = this.#queued.original ?? originalOf(copy);
    const { raw, source } = this.#original;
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
    const queued = this.#queued;
    const isKept = operator.filter === undefined || !this.#task.keepsTime || checkFilterResult(operator.filter(record));
    let timeMs = queued.timeMs ?? noTime;
    // A join with a table takes a record without a time, and looks up the latest row.
    const needsTime =
      isKept && topics.table === undefined && (eventTime !== undefined || (topics.lockTopic && operator.time));
    // Keyed state takes a record without a timestamp too, at the current stream time.
    if (operator.handlerChoosesKeys && operator.time === undefined && raw.timestamp < 0) timeMs = latestOf(clock);
    else if (needsTime && (timeMs === noTime || this.#original !== undefined)) timeMs = this.times.eventTimeOf(record);
    const placeMs = queued.timeMs === noTime ? timeMs : (queued.placeMs ?? noTime);
    const { seenMs } = clock;
    this.advanceTime(this.#task, placeMs, this.#original);
    if (!isKept || this.#isBeforeRebuild(timeMs)) return undefined;
    // Keyed state without anything that expires does not depend on the records' times.
    const usesTime = !operator.handlerChoosesKeys || operator.time !== undefined || this.#task.nextDueMs !== never;
    if (timeMs !== noTime && usesTime) this.#checkTime(timeMs, placeMs);
    if (operator.onMerged !== undefined) return operator.onMerged(record, tx);
    if (state === undefined) {
      // A table that is not repartitioned can run ahead to any time, so a lookup need not rely on the record's followers.
      const hasOwnTable = topics.table !== undefined && topics.lockTopic === undefined;
      return this.#copy(record, hasOwnTable ? Math.min(timeMs, Math.max(placeMs, raw.timestamp)) : placeMs, tx);
    }
    const late = () => {
      state.lateCount += 1;
      // Late records must not keep the open windows from closing.
      clock.seenMs = Math.min(clock.seenMs, seenMs);
      const { lateTopic } = eventTime!;
      return lateTopic === undefined ? this.defaultLateTopic?.send(raw, tx) : tx.send(lateTopic, lateCopyOf(raw));
    };
    const firstInputOffset = this.#task.inputs[0]!.progress!.offset;
    const groupKey = this.#groupKey;
    return operator.onRecord!({
      state,
      record,
      raw,
      groupKey,
      timeMs,
      placeMs,
      firstInputOffset,
      tx,
      late,
      onKey: this.#onKey,
    });
  }

  /**
   * Whether to skip the current record because its event time precedes the time from which
   * `rebuildState` replays a windowed pipeline. The other records of its window are not replayed, so
   * that window would be emitted again with only part of its value.
   */
  #isBeforeRebuild(timeMs: number): boolean {
    const { fromMs = 0 } = this.#task.inputs[0]!.note;
    const { eventTime } = this.operator;
    if (timeMs >= fromMs || !eventTime?.hasWindows) return false;
    // Backfilled records, written after `fromMs` with much older event times, are not skipped.
    return this.#raw.timestamp < fromMs || timeMs >= fromMs - eventTime.graceMs - leapMsMax;
  }

  /** Sends the record to the repartition topic. */
  #copy(record: ConsumerRecord, placeMs: number, tx: TypedPipelineTransaction): unknown {
    const { operator, topics } = this;
    const raw = this.#raw;
    const isRow = raw.topic === topics.table;
    // A join's record without a key finds no row, in whichever partition.
    const ownKey = () => (raw.key === null && topics.table !== undefined && !isRow ? "" : keyOf(raw));
    const key = operator.groupBy === undefined || isRow ? ownKey() : operator.groupBy(record);
    checkKey("the result of groupBy", key, "; to leave records out of an aggregate, use filter");
    const streamMs = topics.lockTopic === undefined ? undefined : this.#task.clock.timeMs;
    const source = sourceOf(this.#input, this.#queued.record);
    return tx.send(topics.repartition!, repartitionCopyOf(key, { raw, source, placeMs, streamMs }));
  }

  /** Warns of an event time that is probably wrong. */
  #checkTime(timeMs: number, placeMs: number): void {
    const isSeconds = timeMs >= seconds.min && timeMs < seconds.max;
    const toleranceMs = this.times.toleranceMs;
    const isAheadOfClock = timeMs > this.#wallMs + toleranceMs && timeMs > this.readWallClock() + toleranceMs;
    if (!isSeconds && !isAheadOfClock && timeMs <= placeMs + toleranceMs) return;
    const { topic, partition, offset } = this.#raw;
    const record = `${topic}-${partition} offset ${offset}`;
    if (isSeconds) {
      const advice = "if it is in seconds, multiply it by 1000";
      return this.warnOnce("records.seconds", `the time of ${record} is ${timeMs}, which is early in 1970; ${advice}`);
    }
    const [baseMs, base] = isAheadOfClock ? [this.#wallMs, "this machine's clock"] : [placeMs, "when it was written"];
    const problem = `${record} is ${Math.round((timeMs - baseMs) / 1_000)} s ahead of ${base}`;
    const advice = "check the clocks, or raise graceMs if records are this far out of order";
    this.warnOnce("records.future", `${problem}; such records join their windows, but close none; ${advice}`);
  }
}

/**
 * Checks that `filter` returned a boolean. A promise or a forgotten `return` would otherwise keep
 * or drop every record.
 */
function checkFilterResult(result: unknown): boolean {
  if (typeof result === "boolean") return result;
  throw new ClusterError("INVALID_RECORD", `filter returned ${describeValue(result)}; expected true or false`);
}

export function mayRetry({ retry, deadLetter }: { readonly retry?: unknown; readonly deadLetter?: unknown }): boolean {
  return retry !== undefined || deadLetter !== undefined;
}
