// Dispatches each job of a `queue.work` worker to the handler for its name, and selects the jobs that the worker
// has handlers for.

import { workerHeaders } from "@varve/model";
import { andThen } from "../../base/async/maybe-promise.ts";
import { describeValue } from "../../base/errors/describe-value.ts";
import type { Job } from "../../log/job-records/job.ts";
import { nameOf, textOf } from "../../log/job-records/job-fields.ts";
import { InvalidRecordError, Rejection } from "../../log/typed/errors.ts";
import { storableResult } from "../../log/typed/job-results.ts";
import { decodeValue } from "../../log/typed/values.ts";
import type { JobBatch } from "../settings/work-options.ts";
import { DroppedHandlers } from "../steps/dropped-handlers.ts";
import type { StepHost } from "../steps/step-delivery.ts";
import { StepRun } from "../steps/step-run.ts";
import type { BatchWork, JoinBatch } from "../worker/batch-call.ts";
import type { JobSelectionOptions } from "../worker/job-selection.ts";
import { Ending } from "../worker/lease.ts";
import { childrenOf, invalidChildResultIn } from "./children.ts";
import type { JobKind, JobKinds } from "./job-kinds.ts";
import type { QueueHost } from "./queue-host.ts";
import { type JobCalls, jobEnded, QueueJob } from "./queue-job.ts";
import { SchemaMismatches } from "./schema-mismatches.ts";
import { WorkerKeys } from "./worker-keys.ts";

interface NamedHandler {
  readonly kind: JobKind;
  readonly handler: (given: QueueJob | JobBatch<QueueJob>) => unknown;
  /**
   * Whether the worker validates the results of a job's child jobs before it calls this handler. Set
   * once the handler has thrown because such a result failed its schema. Without this check, each
   * redelivery of that job would start the handler only to fail in the same way.
   */
  checksChildren?: boolean;
}

/**
 * Decodes each job of a `queue.work` worker, and calls the handler for the job's name. A job that
 * passed the sender's schema but fails this worker's is postponed for another worker, so that a rolling
 * deploy does not dead-letter it.
 */
export class NamedHandlers {
  readonly selection: JobSelectionOptions;
  readonly keys: WorkerKeys;
  readonly #handlers = new Map<string, NamedHandler>();
  readonly #calls: JobCalls;
  readonly #mismatches: SchemaMismatches;
  readonly #steps: StepHost | undefined;

  /**
   * Checks the handlers that were given to `queue.work`, and builds the filter that selects jobs with
   * their names.
   * @throws {ClusterError} INVALID_CONFIG
   */
  constructor(host: QueueHost, kinds: JobKinds, handlers: object) {
    if (typeof handlers !== "object" || handlers === null)
      throw kinds.invalid("work takes a handler for each job name, as in { welcome: (job) => … }");
    for (const [name, handler] of Object.entries(handlers)) {
      if (typeof handler === "function") this.#handlers.set(name, { kind: kinds.get(name), handler });
      else if (handler !== undefined)
        throw kinds.invalid(`the handler of ${name} is ${describeValue(handler)}, not a function`);
    }
    const names = [...this.#handlers.keys()].sort();
    kinds.checkNameList(names);
    const header = workerHeaders.name;
    this.keys = new WorkerKeys(host);
    this.#mismatches = new SchemaMismatches(host.context);
    this.#steps = kinds.steps && {
      keys: host.lookups.keys,
      formats: kinds.steps,
      config: this.keys.config,
      dropped: new DroppedHandlers(host.context),
    };
    this.#calls = {
      children: (job) => childrenOf(host.lookups, kinds, job),
      pauseKey: (job, key, delayMs) => this.keys.pause(job, key, delayMs),
    };
    this.selection = {
      // No worker could run a record without a name, so any of them dead-letters it.
      filter: JSON.stringify({
        any: [
          { header, oneOf: names },
          { header, exists: false },
        ],
      }),
      accepts: (record) => {
        const name = nameOf(record);
        return name === undefined || this.#handlers.has(name);
      },
      isPartial: kinds.names !== undefined && names.length < kinds.names.length,
      describeLeft: (record) =>
        `this worker has no handler for ${JSON.stringify(nameOf(record)?.slice(0, 100))}, and leaves those jobs to another`,
    };
  }

  /** The handlers in the form that a batch worker runs. Each must take an array of jobs. */
  get batchWork(): BatchWork {
    const handler = (jobs: JobBatch<QueueJob>) => this.#handlers.get(jobs[0].name)!.handler(jobs);
    return { handler, decode: this.handle, isByName: true };
  }

  /**
   * Decodes a job, and calls the handler for its name.
   * @param join given by a batch worker, and called instead of the handler to add the job to a batch.
   */
  readonly handle = (job: Job, join?: JoinBatch): unknown => {
    const named = this.#handlers.get(nameOf(job) ?? "");
    if (named === undefined) return reject(job, new Error(`the record has no header ${workerHeaders.name}`));
    const givenBack = this.keys.giveBackIfPaused(job);
    if (givenBack !== undefined) return givenBack;
    return andThen(decodeValue(named.kind.data, job.value), (decoded) => {
      if (decoded instanceof Rejection) {
        const error = new InvalidRecordError(job, decoded);
        const wasValid = textOf(job, workerHeaders.isValid) === "1";
        return wasValid ? this.#mismatches.leave(job, error, { isUnstarted: true }) : reject(job, error);
      }
      return this.#run(named, job, decoded.value, join);
    });
  };

  async #run(named: NamedHandler, job: Job, data: unknown, join: JoinBatch | undefined): Promise<unknown> {
    if (named.checksChildren) {
      const invalid = await this.#calls.children(job).then(() => undefined, invalidChildResultIn);
      job.signal.throwIfAborted();
      if (invalid !== undefined) return this.#mismatches.leave(job, invalid, { isUnstarted: true });
    }
    const { name, result, hasResult } = named.kind;
    try {
      const steps = this.#steps && new StepRun(this.#steps, job, name);
      const decoded = new QueueJob(job, name, data, steps ? { ...this.#calls, steps } : this.#calls);
      const value = await (steps?.run(() => named.handler(decoded)) ?? (join ? join(decoded) : named.handler(decoded)));
      if (value instanceof Ending) return value;
      if (!hasResult || value === jobEnded) return undefined;
      return result === undefined ? value : storableResult(result, value);
    } catch (thrown) {
      const invalid = invalidChildResultIn(thrown);
      if (invalid === undefined) throw thrown;
      // The postponement fails if the handler has already ended the job.
      await this.#mismatches.leave(job, invalid, { isUnstarted: false }).catch(() => Promise.reject(thrown));
      named.checksChildren = true;
      return undefined;
    }
  }
}

/** Dead-letters a job that no retry could fix, and then throws the error so that the worker reports it. */
async function reject(job: Job, error: Error): Promise<never> {
  await job.reject(error);
  throw error;
}
