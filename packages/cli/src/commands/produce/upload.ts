// Sends the records of the input until it ends, a record fails or the command is interrupted.

import { ClusterError, type JobOptions, type Producer, partitionOfKey, type Varve } from "@varve/client";
import { producerBounds } from "@varve/client/tooling";
import { anySignal } from "@varve/runtime";
import { type Headers, InputError, type InputRecord, type InputRecords } from "./input-record.ts";
import { Outcome } from "./outcome.ts";
import type { ProduceFlags } from "./reader.ts";
import type { ResumeTracker, Ticket } from "./resume.ts";
import { TopicRules } from "./topic-rules.ts";
import type { Warnings } from "./warnings.ts";

export interface UploadOptions {
  readonly varve: Varve;
  readonly topic: string;
  readonly flags: ProduceFlags;
  /** The headers that are added to every record. */
  readonly headers: Headers;
  /** The job options for records that have none of their own. */
  readonly job: JobOptions | undefined;
  readonly rules: TopicRules;
  readonly tracker: ResumeTracker;
  readonly warnings: Warnings;
  readonly signal: AbortSignal;
}

/** How long Ctrl-C waits for outstanding acks. Without them it is uncertain where `--resume` must continue. */
const drainMs = 5_000;

export class Upload {
  readonly outcome: Outcome = new Outcome();
  readonly #options: UploadOptions;
  readonly #producer: Producer;
  readonly #failure = new AbortController();
  readonly #stop: AbortSignal;
  #rules: TopicRules;
  #line = 0;

  constructor(options: UploadOptions) {
    const { varve, flags, rules, signal } = options;
    this.#options = options;
    this.#rules = rules;
    this.#stop = anySignal([signal, this.#failure.signal]);
    this.#producer = varve.producer({
      acks: flags.acks,
      compression: flags.compression,
      lingerMs: flags.linger,
      batchBytes: flags["batch-bytes"],
      batchBytesMax: producerBounds.batchBytesMax.max,
      deliveryTimeoutMs: flags.timeout,
      extendOnProgress: true,
      stopOnError: flags.acks !== "none",
    });
  }

  /**
   * Sends the input's records. Resolves when every record that was sent is stored or has failed.
   * @param read must stop waiting for input when its signal aborts.
   */
  async run(read: (signal: AbortSignal) => InputRecords): Promise<void> {
    const { tracker } = this.#options;
    try {
      for await (const records of read(this.#stop)) await this.#send(records);
      if (tracker.isBeforeStart)
        throw new InputError(undefined, "the input ends before the point that --resume names; is it the same input?");
    } catch (error) {
      if (error instanceof InputError) this.outcome.addFailed(error, error.line ?? this.#line + 1);
      else if (this.#stop.aborted) return;
      else if (error instanceof ClusterError) this.outcome.addFailed(error, this.#line);
      else throw error;
    } finally {
      // A reader that looks ahead may still be waiting for input.
      this.#failure.abort();
      await this.#drain();
    }
  }

  /**
   * Waits for outstanding acks, and closes the producer. Every record has a callback, so `flush` and `close`
   * reject only with their signal's reason.
   */
  async #drain(): Promise<void> {
    await this.#producer.flush({ signal: this.#options.signal }).catch(() => {});
    const deadline = new AbortController();
    const timer = setTimeout(() => deadline.abort(), drainMs);
    await this.#producer.close({ signal: deadline.signal }).catch(() => {});
    clearTimeout(timer);
  }

  async #send(records: Iterable<InputRecord>): Promise<void> {
    const { varve, topic, flags } = this.#options;
    const signal = this.#stop;
    signal.throwIfAborted();
    for (const record of records) {
      this.#line = record.line;
      const partition = flags.partition ?? record.partition;
      if (partition !== undefined && !this.#rules.hasPartition(partition)) {
        // It may have been added since the command started.
        this.#rules = await TopicRules.load(varve, topic, signal);
        this.#rules.checkPartition(partition);
      }
      const isJob = (this.#options.job ?? record.delayMs ?? record.job) !== undefined;
      const wait = this.#post(isJob ? await this.#toJob(record) : record, partition);
      if (wait === undefined) continue;
      await wait;
      signal.throwIfAborted();
    }
  }

  /**
   * Turns an input record into a job, by encoding its job options as headers.
   * @throws {ClusterError} for a bad job option, or one that the cluster or the topic cannot honour.
   */
  async #toJob(record: InputRecord): Promise<InputRecord> {
    const { varve, topic, job } = this.#options;
    const { headers, timestamp, delayMs } = record;
    const own = { value: null, headers, timestamp, jobOptions: { delayMs, ...record.job } };
    const prepared = await varve.delayed(topic, own, { ...job, signal: this.#stop });
    return { ...record, headers: prepared.headers as Headers };
  }

  /**
   * Hands one record to the producer.
   * @returns a promise to wait for before the next record, if necessary.
   */
  #post(record: InputRecord, partition: number | undefined): Promise<void> | undefined {
    const { topic, flags, headers: fixed, tracker, warnings, rules } = this.#options;
    const { line, key = flags.key ?? null, value, timestamp } = record;
    const ticket = tracker.next(partition ?? (key === null ? undefined : partitionOfKey(key, rules.partitionCount)));
    if (ticket === undefined) return undefined;
    const headers = record.headers === undefined ? fixed : [...fixed, ...record.headers];
    this.outcome.bytes += record.inputBytes;
    this.#rules.warnOfAge(record, warnings);
    try {
      const toSend = { key, value, timestamp, partition, headers: headers.length === 0 ? undefined : headers };
      const hasCapacity = this.#producer.post(topic, toSend, (error, receipt) => {
        if (receipt === undefined) return this.#fail(error!, ticket, line);
        tracker.stored(ticket);
        this.outcome.addStored(receipt);
      });
      // Waiting keeps later lines out of every partition, so a bad line can be edited or deleted.
      if (this.#rules.mayReject(record, key, headers)) return this.#producer.flush({ signal: this.#stop });
      return hasCapacity ? undefined : this.#producer.ready({ signal: this.#stop });
    } catch (error) {
      if (error instanceof ClusterError) this.#fail(error, ticket, line);
      throw error;
    }
  }

  #fail(error: ClusterError, ticket: Ticket, line: number): void {
    this.#options.tracker.failed(ticket);
    this.outcome.addFailed(error, line);
    this.#failure.abort(error.message);
  }
}
