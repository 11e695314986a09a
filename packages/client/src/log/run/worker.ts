// Handles one record at a time for `run`: attempts, their time limit, backoff and dead-lettering.

import { anySignal, sleep } from "@varve/runtime";
import { OutageError, ProcessingTimeoutError } from "../../base/errors/errors.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { placeOf } from "../../connection/waits/wait-reporter.ts";
import type { Member } from "../group/member.ts";
import type { OwnedPartition } from "../group/owned-partition.ts";
import { Watchdog } from "../group/watchdog.ts";
import type { FailurePolicy } from "./failure-policy.ts";
import type { HandlerContext, RecordHandler, RunOptions } from "./run-options.ts";

export interface WorkerOptions {
  readonly member: Member;
  readonly options: RunOptions;
  readonly handler: RecordHandler;
  readonly policy: FailurePolicy;
}

/**
 * The context of one handler call. Its signal is created on first use, since that costs more than the rest of a
 * dispatch.
 */
class Attempt implements HandlerContext {
  readonly attempt: number;
  /** Whether the handler has read its signal, and so may have returned early because of it. */
  hasReadSignal = false;
  readonly #controller = new AbortController();

  constructor(attempt: number) {
    this.attempt = attempt;
  }

  get signal(): AbortSignal {
    this.hasReadSignal = true;
    return this.#controller.signal;
  }

  abort(reason: unknown): void {
    this.#controller.abort(reason);
  }
}

interface Running {
  readonly record: ConsumerRecord;
  readonly partition: OwnedPartition;
  readonly context: Attempt;
  timeout: ProcessingTimeoutError | undefined;
}

export class Worker {
  readonly #shared: WorkerOptions;
  readonly #watchdog: Watchdog;
  #running: Running | undefined;
  /** The key under which the current record is reported as a wait, once it has failed or is slow. */
  #waitKey: string | undefined;

  constructor(shared: WorkerOptions) {
    this.#shared = shared;
    this.#watchdog = new Watchdog(
      shared.member.context.ports.clock,
      () => this.#timedOut(this.#running!),
      (sinceMs) => this.#reportWait(this.#running!.record, "the handler has not returned", sinceMs),
    );
  }

  /**
   * Calls the handler for a record until it succeeds or is dead-lettered.
   * @returns false if the partition was given up before the record was finished.
   * @throws {HandlerError}
   */
  async handle(record: ConsumerRecord, partition: OwnedPartition): Promise<boolean> {
    const { member, handler, policy } = this.#shared;
    const { clock } = member.context.ports;
    for (let attempt = 1; ;) {
      while (clock.monotonicMs() >= member.yieldAtMs) await member.yield();
      if (partition.state !== "active") return false;
      const running: Running = { record, partition, context: new Attempt(attempt), timeout: undefined };
      let error: unknown;
      this.#running = running;
      this.#watchdog.start(clock.monotonicMs(), member.timeouts.processingTimeoutMs);
      try {
        await member.context.tracing.handle(handler, record, member.options.group, attempt, running.context);
        policy.outages.succeeded(record);
        if (!running.context.hasReadSignal) return true;
        if (partition.signal.aborted) return false;
        if (running.timeout !== undefined) policy.reportLateReturn(member, record);
        return true;
      } catch (thrown) {
        error = running.timeout ?? thrown;
      } finally {
        this.#watchdog.stop();
        this.#running = undefined;
      }
      // The abort probably caused the error. The next owner starts over with this record.
      if (partition.signal.aborted) return false;
      this.#reportWait(record, error);
      if (error instanceof OutageError) {
        await this.#backOff(policy.outages.report(error, record), partition);
        continue;
      }
      policy.report(member, error, record, attempt);
      if (partition.signal.aborted) return false;
      if (policy.nextStep(error, record, attempt) === "dead-letter") {
        await policy.deadLetters!.send(record, error, attempt);
        return true;
      }
      await this.#backOff(policy.backoff.delayMs(attempt), partition);
      attempt += 1;
    }
  }

  /** Ends the report of the record that `handle` has finished or given up, if it had one. */
  endWait(): void {
    if (this.#waitKey !== undefined) this.#shared.member.waits.clear(this.#waitKey);
    this.#waitKey = undefined;
  }

  #reportWait(record: ConsumerRecord, error: unknown, sinceMs?: number): void {
    const isFirst = this.#waitKey === undefined;
    this.#waitKey ??= `${record.topic}-${record.partition} ${record.offset}`;
    this.#shared.member.waits.set(this.#waitKey, { error, ...placeOf(record), sinceMs: isFirst ? sinceMs : undefined });
  }

  /**
   * Waits before a failed record's handler is called again. Resolves early if the group member closes or gives up
   * the partition.
   */
  #backOff(delayMs: number, partition: OwnedPartition): Promise<void> {
    const { context, closing } = this.#shared.member;
    return sleep(context.ports.clock, delayMs, anySignal([partition.signal, closing])).catch(() => {});
  }

  /** Aborts the handler's signal if it is working on `partition`. */
  abort(partition: OwnedPartition): void {
    if (this.#running?.partition === partition) this.#running.context.abort(partition.signal.reason);
  }

  dispose(): void {
    this.#watchdog.dispose();
  }

  #timedOut(running: Running): void {
    const { member } = this.#shared;
    const { processingTimeoutMs, closeTimeoutMs } = member.timeouts;
    // The handler ignores its signal. A retry would run beside it and break the order.
    if (running.timeout !== undefined) return member.abandon(running.timeout);
    running.timeout = new ProcessingTimeoutError(
      `the handler for ${running.partition.name} offset ${running.record.offset}`,
      processingTimeoutMs,
    );
    this.#watchdog.start(member.context.ports.clock.monotonicMs(), closeTimeoutMs);
    running.context.abort(running.timeout);
  }
}
