// Wraps the handlers of `work` and `serve`, so that they see only valid records.

import { andThen } from "../../base/async/maybe-promise.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { Job } from "../../log/job-records/job.ts";
import { DecodingLoop } from "../../log/typed/consumers.ts";
import { InvalidRecordError } from "../../log/typed/errors.ts";
import { hasTypedResult, storableResult } from "../../log/typed/job-results.ts";
import type { TopicReader } from "../../log/typed/topic-reader.ts";
import type { RequestHandler } from "../request-reply/request-server.ts";
import type { JobHandler, JobStream, WorkOptions } from "../settings/work-options.ts";

/**
 * Decodes a worker's jobs with their topics' schemas. An invalid job never reaches the handler: it is
 * rejected, which dead-letters it, and reported.
 */
export class JobDecoder {
  readonly #reader: TopicReader;
  readonly #options: WorkOptions;
  readonly #context: ClientContext;
  #hasWarned = false;

  constructor(reader: TopicReader, options: WorkOptions, context: ClientContext) {
    this.#reader = reader;
    this.#options = options;
    this.#context = context;
  }

  wrapHandler(handler: JobHandler | undefined): JobHandler | undefined {
    if (typeof handler !== "function") return handler;
    return (job) => this.handle(job, handler);
  }

  /** Calls `handler` with the decoded job and encodes its result, or rejects the job if it is invalid. */
  readonly handle = (job: Job, handler: JobHandler): unknown =>
    andThen(this.#reader.read(job), (read) =>
      read instanceof InvalidRecordError ? this.#reject(read) : this.#call(handler, read as Job),
    );

  /** Changes a job stream in place, so that it yields decoded jobs and rejects invalid ones. */
  wrapStream(stream: JobStream): JobStream {
    const jobs = stream[Symbol.asyncIterator].bind(stream);
    const read = async (job: Job) => {
      try {
        return (await this.#reader.read(job)) as Job | InvalidRecordError;
      } catch (cause) {
        await job.release({ cause }).catch((error: unknown) => this.#report(error, job));
        await this.#report(cause, job);
        return undefined;
      }
    };
    return Object.assign(stream, {
      [Symbol.asyncIterator]: () => new DecodingLoop(jobs(), read, (error) => this.#reject(error)),
    });
  }

  #call(handler: JobHandler, job: Job): unknown {
    const format = this.#reader.topicOf(job)?.result;
    const returned = handler(job);
    if (!hasTypedResult(format, job)) return returned;
    return Promise.resolve(returned).then((result) => storableResult(format, result));
  }

  async #reject(error: InvalidRecordError): Promise<void> {
    const job = error.record as Job;
    const { onInvalid } = this.#reader;
    this.#context.tracing.fail(job, error);
    await onInvalid?.(error);
    // A job whose rejection fails is delivered again.
    await job.reject(error).then(
      () => (onInvalid === undefined ? this.#report(error, job) : undefined),
      (failure: unknown) => this.#report(failure, job),
    );
  }

  async #report(error: unknown, job: Job): Promise<void> {
    const { onError, group, deadLetter } = this.#options;
    if (onError !== undefined) return onError.call(this.#options, error, job);
    const message = `queue ${group}: ${(error as Error).message}`;
    // Without a dead letter, the warning is the job's only trace.
    if (deadLetter === false) this.#context.warn(message, { group });
    else if (!this.#hasWarned) this.#context.warn(`${message}; pass onError to see every failure`, { group });
    this.#hasWarned = true;
  }
}

/**
 * Wraps a `serve` handler to decode its requests and encode its replies. A value that fails its schema
 * becomes an error reply, like any error of the handler.
 */
export function decodingServer(reader: TopicReader | undefined, handler: RequestHandler): RequestHandler {
  if (reader === undefined || typeof handler !== "function") return handler;
  return async (request, context) => {
    const read = await reader.read(request);
    if (read instanceof InvalidRecordError) {
      await reader.onInvalid?.(read);
      throw read;
    }
    const returned = await handler(read, context);
    const format = reader.topicOf(request)?.reply;
    return format === undefined ? returned : format.encode(returned ?? null);
  };
}
