// Holds a producer's records with job options until their topic is known to support those options. The topic's
// later records wait behind them, with or without job options.

import { toFailure } from "@varve/model";
import { CallOrder } from "../../base/async/call-order.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { Receipt } from "../../base/records/receipt.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { JobChecks } from "../job-records/job-checks.ts";
import { type PreparedJob, prepareJobs } from "../job-records/prepare-jobs.ts";
import type { Accumulator } from "./accumulator.ts";
import type { SendOptions } from "./producer-options.ts";

export class JobSends {
  readonly #context: ClientContext;
  readonly #accumulator: Accumulator;
  readonly #ending: AbortSignal;
  readonly #jobChecks: JobChecks;
  readonly #order = new CallOrder();

  /**
   * Creates the stage of a producer in which records with job options, such as a delay, wait until their topic is
   * known to support them.
   * @param ending aborts when the producer has closed or failed.
   */
  constructor(context: ClientContext, accumulator: Accumulator, ending: AbortSignal) {
    this.#context = context;
    this.#accumulator = accumulator;
    this.#ending = ending;
    this.#jobChecks = new JobChecks(context);
  }

  /**
   * Whether records for this topic are waiting for a check of their job options. A new record must then queue
   * behind them through `follow`, to keep the order.
   */
  isHolding(topic: string): boolean {
    return this.#order.hasWaiting(topic);
  }

  /** How many sends, over all topics, are waiting for a check of job options or behind such a send. */
  get waiting(): number {
    return this.#order.waiting;
  }

  /**
   * Queues a send behind the topic's records that wait for a check of their job options. Calls `pass` once those
   * have entered the producer or failed.
   * @param bytes count as buffered until then.
   * @param pass gets the flush counter's value at this call, which decides which flushes wait for the send. It
   * must not throw.
   */
  follow(topic: string, bytes: number, pass: (generation: number) => void): void {
    const accumulator = this.#accumulator;
    const { generation } = accumulator.flushes;
    accumulator.flushes.enter(generation);
    accumulator.chargeHeld(bytes);
    void this.#order.enqueue(topic, undefined, {
      pass: async () => {
        pass(generation);
        accumulator.charged(-bytes);
        accumulator.flushes.leave(generation);
      },
    });
  }

  /**
   * Checks the records' job options against their topic, and then passes each record to `accept`. A flush or close
   * that starts during the check waits for them.
   */
  async send(
    topic: string,
    records: readonly ProducerRecord[],
    options: SendOptions,
    accept: (record: ProducerRecord, generation: number) => Promise<Receipt>,
  ): Promise<Receipt[]> {
    const { flushes } = this.#accumulator;
    const { generation } = flushes;
    const { signal } = options;
    const send = ({ record, jobId }: PreparedJob) => {
      const sent = accept(record, generation);
      return jobId === undefined ? sent : sent.then((receipt) => ({ ...receipt, jobId }));
    };
    const checks = this.#jobChecks;
    this.#accumulator.register(topic);
    flushes.enter(generation);
    let receipts: Promise<Receipt[]> | undefined;
    let hasStopped = false;
    const stop = (error: unknown) => {
      if (!hasStopped) this.#accumulator.stop(topic, toFailure(error));
      hasStopped = true;
    };
    try {
      const jobs = prepareJobs(this.#context, records, options);
      const pass = () => {
        if (this.#ending.aborted) throw this.#ending.reason;
        receipts = Promise.all(jobs.map(send));
      };
      if (!this.#order.hasWaiting(topic) && checks.passes(topic, jobs)) pass();
      else
        await this.#order.enqueue(topic, checks.check(topic, jobs, signal), {
          pass: () => Promise.resolve(pass()),
          // With `stopOnError`, the topic must stop before the next call passes its records on.
          failed: (_, error) => stop(error),
          signal,
        });
      return receipts!;
    } catch (error) {
      // Records that the producer has accepted report an abort themselves.
      if (receipts !== undefined) return receipts;
      stop(error);
      throw error;
    } finally {
      flushes.leave(generation);
    }
  }
}
