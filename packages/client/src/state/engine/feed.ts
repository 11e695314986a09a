// Fills the transactions of a pipeline with state: closes what is due, merges each task's inputs by
// time, and writes the changes. After the outcome it applies or discards them.

import { anySignal, sleep } from "@varve/runtime";
import type { Values } from "../../base/options/options.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { Member } from "../../log/group/member.ts";
import { TransactionTimeoutError } from "../../log/transaction/errors.ts";
import type { OpenTransaction } from "../../log/transaction/open-transaction.ts";
import type { pipelineBounds } from "../../log/transaction/options.ts";
import type { AttemptId, AttemptResult, PipelineAttempts } from "../../log/transaction/pipeline-attempts.ts";
import type { Feed, TransactionOutcome } from "../../log/transaction/pipeline-extension.ts";
import type { PipelineInputs } from "../../log/transaction/pipeline-inputs.ts";
import { KeyCheck } from "../keys/key-check.ts";
import { SplitKeyCheck } from "../keys/split-key-check.ts";
import { dueOf, never } from "../stores/entry.ts";
import type { Stores } from "../stores/store.ts";
import type { InputQueue } from "../tasks/input-queue.ts";
import { withLetterMark } from "../tasks/letter-mark.ts";
import { hasMergedAll } from "../tasks/merged-source.ts";
import { changedLengthMax, type Result } from "../tasks/partition-state.ts";
import type { Processor } from "../tasks/processor.ts";
import type { Task } from "../tasks/task.ts";
import { TaskSet } from "../tasks/task-set.ts";
import { dueLimitMs } from "./due-limit.ts";
import { EndCheck } from "./end-check.ts";
import { earliestInput } from "./merge.ts";
import { needsSweep, sweep } from "./ttl-sweep.ts";
import { UpdateEmitter } from "./update-emitter.ts";
import { startUpkeep } from "./upkeep.ts";

/**
 * The most windows to close and keys to expire that a pipeline loads from one partition's state store
 * for one transaction.
 */
const dueKeysMax = 10_000;
/**
 * How often a pipeline that merges inputs by time checks whether a lagging input has caught up. It must
 * poll, since a fetch without records does not wake it.
 */
const lagPollMs = 20;

export class StateFeed implements Feed {
  inHand: ConsumerRecord | undefined;
  timedOut: ConsumerRecord | undefined;
  readonly #member: Member;
  readonly #attempts: PipelineAttempts;
  readonly #limits: Values<typeof pipelineBounds>;
  readonly #processor: Processor;
  readonly #stores: () => Stores;
  readonly #tasks: TaskSet;
  readonly #keyCheck: KeyCheck;
  readonly #splitKeys: SplitKeyCheck;
  readonly #endCheck: EndCheck;
  readonly #updates: UpdateEmitter;
  /**
   * The pipeline's tasks (its units of work, usually one per partition) that take part in the open
   * transaction.
   */
  readonly #joined = new Set<Task>();
  /** The controller whose abort wakes the pipeline from its current wait for input. */
  #waiting: AbortController | undefined;
  /** The monotonic time at which the previous transaction stopped accepting records. */
  #lastEndMs = Number.NEGATIVE_INFINITY;
  /** The monotonic time at which the open transaction must stop accepting records. */
  #endMs = 0;
  #steps = 0;
  #backoff: { readonly task: Task; readonly untilMs: number } | undefined;

  constructor(
    member: Member,
    attempts: PipelineAttempts,
    limits: Values<typeof pipelineBounds>,
    processor: Processor,
    stores: () => Stores,
  ) {
    const { topics, operator, warnOnce } = processor;
    const wake = () => this.#waiting?.abort(null);
    attempts.letterOf = (record) => withLetterMark(record, topics);
    attempts.canUndo = () => processor.canUndo;
    this.#keyCheck = new KeyCheck(member, processor, wake);
    this.#updates = new UpdateEmitter(member, limits);
    this.#member = member;
    this.#attempts = attempts;
    this.#limits = limits;
    this.#processor = processor;
    this.#stores = stores;
    this.#tasks = new TaskSet({ member, topics, signature: operator.signature, stores, onReady: wake, warnOnce });
    this.#splitKeys = new SplitKeyCheck(member, processor, this.#tasks);
    processor.onStateKey = (task, key, recordKey) => this.#splitKeys.checkKey(task, key, recordKey);
    this.#endCheck = new EndCheck(member, processor.times.toleranceMs, wake);
    startUpkeep({
      member,
      topics,
      tasks: this.#tasks,
      splitKeys: this.#splitKeys,
      eventTime: operator.eventTime,
      wake,
      warnOnce,
    });
  }

  /**
   * Whether a pipeline with an `until` option is done: it has handled every record up to there, and
   * every window, timer and expiry that is due.
   */
  async hasReachedEnd(): Promise<boolean> {
    const member = this.#member;
    const { topics, operator, warnOnce } = this.#processor;
    const isRead = topics.lockTopic ? hasMergedAll(member, topics, this.#tasks) : member.ownership!.hasReachedEnd();
    if (!(await isRead)) return false;
    this.#tasks.reconcile();
    const tasks = [...this.#tasks];
    const isRestoring = ({ isSource, state }: Task) => !isSource && state === undefined;
    const hasRecords = member.partitions.some((partition) => !this.#tasks.queueOf(partition).isEmpty);
    if (hasRecords || this.#joined.size > 0 || tasks.some((task) => isRestoring(task) || this.#isDue(task)))
      return false;
    const hasOpenWindows = operator.eventTime !== undefined && tasks.some(({ nextDueMs }) => nextDueMs !== never);
    if (hasOpenWindows && operator.eventTime.closeAtEnd === undefined) {
      const advice = "pass closeAtEnd: true to emit them, or false to keep them for the next run without this warning";
      warnOnce("windows.open", `the run ends with open windows; ${advice}`);
    }
    return true;
  }

  async waitForInput(): Promise<boolean> {
    while (!this.#member.closing.aborted) {
      if (this.#runnable() !== undefined) return true;
      await this.#receive(Number.POSITIVE_INFINITY);
    }
    return false;
  }

  begin(inputs: PipelineInputs): boolean {
    const task = this.#runnable();
    this.timedOut = undefined;
    if (task !== undefined) this.#join(task, inputs);
    return task !== undefined;
  }

  /**
   * Fills a transaction: processes input records and due windows, timers and expiries, until the commit
   * interval or a size limit is reached.
   */
  async fill(tx: OpenTransaction, inputs: PipelineInputs): Promise<void> {
    const { clock } = this.#member.context.ports;
    const { commitIntervalMs } = this.#limits;
    const { operator } = this.#processor;
    this.#endMs = clock.monotonicMs() + commitIntervalMs;
    this.#steps = 0;
    this.#attempts.begin(tx);
    const onAbort = () => {
      this.timedOut = tx.signal.reason instanceof TransactionTimeoutError ? this.inHand : undefined;
      if (this.#processor.defaultLateTopic?.explains(tx.signal.reason)) this.#attempts.afterAbort ??= "rewind";
      inputs.end();
    };
    tx.signal.addEventListener("abort", onAbort, { once: true });
    inputs.ended.addEventListener("abort", () => this.#waiting?.abort(null), { once: true });
    const closed = new Set<Task>();
    while (!inputs.ended.aborted && !this.#member.closing.aborted) {
      const task = this.#runnable(closed);
      if (task === undefined) {
        const untilMs = Math.min(this.#endMs, this.#lastEndMs + commitIntervalMs);
        if (clock.monotonicMs() >= untilMs) break;
        await this.#receive(untilMs);
        continue;
      }
      this.#join(task, inputs);
      const { state } = task;
      if (state && needsSweep(state, operator) && !(await sweep(state, operator, Math.floor(clock.wallMs())))) break;
      if (!closed.has(task) && this.#isDue(task) && !(await this.#closeDue(task, tx, inputs))) break;
      closed.add(task);
      if (!(await this.#handleRecords(task, tx, inputs))) break;
    }
    this.#lastEndMs = clock.monotonicMs();
    await this.#finish(tx);
  }

  /**
   * Prepares a transaction for its commit: emits the collected aggregate updates, and writes the
   * changed state to the changelog.
   */
  async #finish(tx: OpenTransaction): Promise<void> {
    const { topics, operator } = this.#processor;
    tx.signal.throwIfAborted();
    for (const { state, isSource, inputs } of this.#joined) {
      if (state?.deferred?.settle() === false)
        this.#attempts.rewind("a large value must be checked after each record, so the records are handled again");
      // A partition that the merge did not know of may hold earlier records.
      if (isSource && topics.lockTopic && (await topics.countSourcePartitions(tx.signal)) > inputs.length)
        this.#attempts.rewind("an input has gained partitions, so the records are merged again");
    }
    await this.#updates.emitAll(tx, this.#joined, (task, result, id) => this.#emit(task, result, id));
    tx.signal.throwIfAborted();
    this.#splitKeys.checkChanges(this.#joined);
    for (const task of this.#joined) {
      task.prepareCommit(topics, operator, this.#processor.readWallClock());
      await task.state?.write(tx, topics.changelogName, task.partition);
    }
  }

  async end(outcome: TransactionOutcome): Promise<void> {
    const tasks = [...this.#joined];
    const wallMs = this.#member.context.ports.clock.wallMs();
    for (const task of tasks) task.endTransaction(outcome === "committed");
    if (outcome === "committed") {
      this.#processor.countLate(tasks.reduce((sum, { state }) => sum + (state?.lateCount ?? 0), 0));
      await Promise.all(tasks.map(({ state }) => state?.commit(wallMs)));
      // A bounded run must not end before a disk store has the transaction's entries, which may be due.
      this.#joined.clear();
      return;
    }
    this.#joined.clear();
    for (const task of tasks) {
      task.state?.discard();
      // Only the changelog knows whether the changes count.
      if (outcome === "unknown" && task.state !== undefined && task.isOwned)
        this.#tasks.restore(task, task.state.store);
    }
  }

  async awaitBackoff(): Promise<void> {
    if (this.#backoff === undefined) return;
    const { task, untilMs } = this.#backoff;
    const { context, closing } = this.#member;
    const ended = anySignal([closing, ...task.inputs.map(({ partition }) => partition.signal)]);
    const leftMs = Math.ceil(untilMs - context.ports.clock.monotonicMs());
    this.#backoff = undefined;
    if (leftMs > 0) await sleep(context.ports.clock, leftMs, ended).catch(() => {});
  }

  async close(): Promise<void> {
    this.#processor.warnOfLate();
    await this.#tasks.settled();
    await this.#stores().close();
  }

  /**
   * Finds a task (the processing of one partition) that has records to handle or other work to do now.
   * @param closed tasks whose due windows and timers this transaction has already handled.
   */
  #runnable(closed?: ReadonlySet<Task>): Task | undefined {
    this.#tasks.reconcile();
    if (this.#keyCheck.isSampling) return undefined;
    const wallMs = this.#processor.readWallClock();
    for (const task of this.#tasks) {
      const { state } = task;
      if (task.isSource ? task.isChecking : state === undefined) continue;
      if (task.hasInput && task.heldUntilMs <= wallMs) return task;
      if (state !== undefined && needsSweep(state, this.#processor.operator) && !state.isNew) return task;
      if (!closed?.has(task) && (task.mustCommit || this.#isDue(task))) return task;
    }
    return undefined;
  }

  /**
   * Waits for the next fetched batch, and queues it for processing. Returns without one when woken, or
   * at the latest at the monotonic time `untilMs`.
   */
  async #receive(untilMs: number): Promise<void> {
    const { clock } = this.#member.context.ports;
    const isMerging = (task: Task) =>
      (task.isSource || task.state !== undefined) && task.inputs.some(({ isEmpty }) => !isEmpty);
    const isStarting = this.#member.partitions.some(({ position }) => position === undefined);
    const pollMs = isStarting || [...this.#tasks].some(isMerging) ? lagPollMs : Number.POSITIVE_INFINITY;
    const waitMs = Math.max(0, Math.min(pollMs, untilMs - clock.monotonicMs()));
    const waiting = new AbortController();
    const timer = Number.isFinite(waitMs) ? clock.setTimer(waitMs, () => waiting.abort(null)) : undefined;
    this.#waiting = waiting;
    const taken = await this.#member.take(waiting.signal);
    timer?.cancel();
    if (taken !== undefined && this.#member.reader.isCurrent(taken.batch))
      this.#tasks.queueOf(taken.partition).push(taken.batch);
  }

  #join(task: Task, inputs: PipelineInputs): void {
    task.join(inputs);
    if (this.#processor.operator.hasTimers) task.state?.trackDue();
    this.#joined.add(task);
  }

  #dueLimitMs(task: Task): number {
    return dueLimitMs(task, this.#processor.operator.eventTime, this.#processor.readWallClock());
  }

  #isDue(task: Task): boolean {
    return task.state !== undefined && task.nextDueMs <= this.#dueLimitMs(task);
  }

  /**
   * Closes one partition's due windows, fires its due timers and removes its expired keys, as part of
   * the transaction `tx`.
   * @returns false if the transaction must end before more work is done, as at its size limit.
   */
  async #closeDue(task: Task, tx: OpenTransaction, inputs: PipelineInputs): Promise<boolean> {
    const state = task.state!;
    const limitMs = this.#dueLimitMs(task);
    // Only committed state is searched, unless the pipeline has timer or expiry callbacks.
    const keys = state.due?.keys(limitMs) ?? (await state.store.dueKeys(limitMs, dueKeysMax));
    for await (const key of keys) {
      for (let entry = state.get(key); dueOf(entry) <= limitMs; entry = state.get(key)) {
        const step = this.#nextStep(task, tx, inputs);
        if (step === "end") return false;
        if (step !== "go") await step;
        const id = `${dueOf(entry)} ${key}`;
        if (this.#mustWait(task, task.inputs[0]!, id)) return false;
        if (this.#processor.mayRetry) state.save();
        const result = this.#processor.close(state, key, entry!);
        const outcome = result === undefined ? "finished" : await this.#emit(task, result, id);
        if (outcome === "again") state.undo();
        if (outcome === "commit") return false;
        // A timer that was set again may now be behind others.
        if (state.due !== undefined) break;
      }
    }
    return !("length" in keys) || keys.length < dueKeysMax;
  }

  /**
   * Processes one partition's fetched records in the transaction, until no more are ready.
   * @returns false if the transaction must end.
   */
  async #handleRecords(task: Task, tx: OpenTransaction, inputs: PipelineInputs): Promise<boolean> {
    const processor = this.#processor;
    const { state } = task;
    let isFirst = true;
    for (;;) {
      if (task.heldUntilMs > 0 && task.heldUntilMs > processor.readWallClock()) return true;
      task.heldUntilMs = 0;
      const merging = processor.isTimed ? earliestInput(task, processor, this.#endCheck) : task.inputs[0];
      const input = merging instanceof Promise ? await merging : merging;
      const queued = input?.peek();
      if (input === undefined || queued === undefined) return true;
      const { record } = queued;
      if (!this.#keyCheck.admits(task, record)) return false;
      if (isFirst) {
        isFirst = false;
        processor.readWallClock();
        // A grant for an idle input must not close the entries that these records are about to
        // open.
        if (task.grantedMs >= 0) task.grant = undefined;
      }
      if (state?.due !== undefined) {
        processor.advanceTime(task, queued.placeMs!, queued.original);
        if (state.due.nextMs <= state.header.closedMs && !(await this.#closeDue(task, tx, inputs))) return false;
      }
      const step = this.#nextStep(task, tx, inputs);
      if (step === "end") return false;
      if (step !== "go") await step;
      if (processor.mayRetry) {
        if (this.#mustWait(task, input, record.offset)) return false;
        state?.save();
      }
      processor.selectRecord(task, input, queued);
      this.inHand = record;
      let outcome: AttemptResult;
      try {
        const attempt = this.#attempts.attempt(input.partition, record);
        outcome = typeof attempt === "string" ? attempt : await attempt;
      } finally {
        this.inHand = undefined;
      }
      if (outcome === "again") state?.undo();
      else input.shift();
      if (outcome === "commit") return false;
    }
  }

  /**
   * Decides whether the transaction may handle one more record, window or timer. A transaction that
   * has handled nothing yet ignores its time and size limits, so that it always makes progress.
   * @returns "go" to proceed, a promise to await before proceeding, or "end" to end the transaction.
   */
  #nextStep(task: Task, tx: OpenTransaction, inputs: PipelineInputs): "go" | "end" | Promise<void> {
    const member = this.#member;
    const nowMs = member.context.ports.clock.monotonicMs();
    const { state } = task;
    if (inputs.ended.aborted || member.closing.aborted) return "end";
    if (this.#steps > 0) {
      const share = this.#joined.size;
      if (nowMs >= this.#endMs || this.#steps >= this.#limits.commitRecordsMax) return "end";
      if (state !== undefined && state.changedLength * share >= changedLengthMax) return "end";
      if (state !== undefined && state.updates.size * share >= this.#updates.countMax) return "end";
    }
    this.#steps += 1;
    if (nowMs >= member.yieldAtMs) return member.yield();
    return tx.hasSpace ? "go" : tx.ready();
  }

  /**
   * Whether a record or result whose handler failed is still in its retry backoff. If so, notes the
   * backoff's end, for `awaitBackoff` to sleep until.
   */
  #mustWait(task: Task, { partition }: InputQueue, id: AttemptId): boolean {
    const untilMs = this.#attempts.retryAtMs(partition, id);
    if (untilMs <= this.#member.context.ports.clock.monotonicMs()) return false;
    this.#backoff = { task, untilMs };
    return true;
  }

  async #emit(task: Task, result: Result, id: AttemptId): Promise<AttemptResult> {
    const { partition } = task.inputs[0]!;
    this.#processor.selectResult(task, result);
    this.inHand = this.#processor.recordOf(task, result);
    try {
      return await this.#attempts.attempt(partition, this.inHand, id);
    } finally {
      this.inHand = undefined;
    }
  }
}
