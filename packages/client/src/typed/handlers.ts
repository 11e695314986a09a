// Wraps the handlers of `run`, `pipeline`, `work` and `serve`, so that they see only valid records.

import type { ClientContext } from "../client-context.ts";
import type { ConsumerRecord } from "../consumer/consumer-record.ts";
import type { Job } from "../queue/job.ts";
import type { RequestHandler } from "../queue/request-server.ts";
import type { JobHandler, JobStream, WorkOptions } from "../queue/work-options.ts";
import type { FailureOptions } from "../run/run-options.ts";
import type { PipelineHandler, PipelineOptions } from "../transaction/options.ts";
import { DecodingLoop } from "./consumers.ts";
import { InvalidRecordError } from "./errors.ts";
import { hasTypedResult, storableResult } from "./job-results.ts";
import { TopicReader, topicNames, untypedOptions } from "./topic-reader.ts";
import { typedPipelineHandler } from "./transactions.ts";
import { andThen } from "./values.ts";

type Handler<Context> = (record: ConsumerRecord, context: Context) => unknown;

/**
 * For `run` and `pipeline`. An invalid record fails its attempt, and is not retried.
 * @param hasRetries whether the call retries without a `retry` option.
 */
export function decodingHandler<Options extends FailureOptions, Context>(
  reader: TopicReader | undefined,
  options: Options,
  handler: Handler<Context>,
  hasRetries: boolean,
): [Options, Handler<Context>] {
  // The callee reports wrong arguments.
  if (reader === undefined || typeof handler !== "function" || !options) return [options, handler];
  const { deadLetter, retry = hasRetries ? {} : undefined } = options;
  if (deadLetter === undefined && reader.onInvalid === undefined)
    reader.advice = "to get past it, set deadLetter or onInvalid";
  // The handler may throw an `InvalidRecordError` too, about another record.
  const own = new WeakSet<object>();
  const fail = async (error: InvalidRecordError) => {
    await reader.onInvalid?.(error);
    if (deadLetter === undefined && reader.onInvalid !== undefined) return;
    own.add(error);
    throw error;
  };
  const when = (error: unknown) => !own.has(error as object) && retry?.when?.(error) !== false;
  return [
    typeof retry === "object" ? { ...options, retry: { ...retry, when } } : options,
    (record, context) =>
      andThen(reader.read(record), (read) =>
        read instanceof InvalidRecordError ? fail(read) : handler(read, context),
      ),
  ];
}

/** The arguments of `pipeline` as the untyped call takes them. Its output may be typed even if its input is not. */
export function untypedPipeline(
  context: ClientContext,
  given: object,
  handler: unknown,
): [PipelineOptions, PipelineHandler] {
  // In the older form, `from` names the topics.
  const key = (given as PipelineOptions | undefined)?.topics === undefined ? "from" : "topics";
  const topics = (given as PipelineOptions | undefined)?.[key];
  const reader = TopicReader.of(topics, given);
  const options = untypedOptions<PipelineOptions>(reader ? { ...given, [key]: topicNames(topics) } : given, reader);
  const sending = typedPipelineHandler(context, handler as PipelineHandler);
  return decodingHandler(reader, options, sending, options?.deadLetter !== undefined);
}

/** Rejects invalid jobs, which dead-letters them, and reports them. */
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
    return (job) =>
      andThen(this.#reader.read(job), (read) =>
        read instanceof InvalidRecordError ? this.#reject(read) : this.#call(handler, read as Job),
      );
  }

  /** Replaces the iterator of this one stream. */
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

/** An invalid request or reply becomes an error reply, like any error of the handler. */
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
