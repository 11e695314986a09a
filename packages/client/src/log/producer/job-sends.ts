// Passes a producer's records with job options on in call order, once their topic is checked.

import { toFailure } from "@varve/model";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { Receipt } from "../../base/records/receipt.ts";
import { abandonable } from "../../base/retries/deadline.ts";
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
  /** By topic, the check of the last call that waits for one. */
  readonly #checks = new Map<string, Promise<void>>();

  /** @param ending aborts when the producer has closed or failed. */
  constructor(context: ClientContext, accumulator: Accumulator, ending: AbortSignal) {
    this.#context = context;
    this.#accumulator = accumulator;
    this.#ending = ending;
    this.#jobChecks = new JobChecks(context);
  }

  /** A flush or close that starts during the check waits for the records. */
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
    let check: Promise<void> | undefined;
    try {
      const jobs = prepareJobs(this.#context, records, options);
      const earlier = this.#checks.get(topic);
      if (earlier !== undefined || !checks.passes(topic, jobs)) {
        // Jobs keep their call order, although their checks take different times.
        check = Promise.allSettled([earlier, checks.check(topic, jobs, signal)]).then(([, own]) => {
          if (own.status === "rejected") throw own.reason;
        });
        this.#checks.set(topic, check);
        await abandonable(check, signal);
      }
      if (this.#ending.aborted) throw this.#ending.reason;
      return Promise.all(jobs.map(send));
    } catch (error) {
      this.#accumulator.stop(topic, toFailure(error));
      throw error;
    } finally {
      // After an abort, the check still stands for the earlier calls that it waits for.
      const forget = () => this.#checks.get(topic) === check && this.#checks.delete(topic);
      void check?.then(forget, forget);
      flushes.leave(generation);
    }
  }
}
