// `varve.serve`: the job handler that checks a request, calls the application and sends the reply.

import { ClusterError } from "@varve/model";
import type { RecordField } from "@varve/record";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { copyOf, type HeadersInput, type ProducerRecord } from "../../base/records/producer-record.ts";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { causeText, type Job } from "../../log/job-records/job.ts";
import { replyTopicOf } from "../../log/typed/topic.ts";
import type { WorkOptions } from "../settings/work-options.ts";
import { ReplyCipher } from "./reply-cipher.ts";
import { requestBounds, requestHeaders, requestIdLengthMax, type Send } from "./request-protocol.ts";

/** What a `serve` handler returns: the value of the reply, alone or with headers. */
export type Reply = RecordField | { readonly value: RecordField; readonly headers?: HeadersInput | undefined };

export interface RequestContext {
  /**
   * Aborts when the caller's deadline passes, the request's lock is lost, the server fails, or
   * `processingTimeoutMs` passes.
   */
  readonly signal: AbortSignal;
  /** When the caller stops waiting, in milliseconds since the Unix epoch. */
  readonly deadline: number;
}

/** Computes the reply to one request. A thrown error reaches the caller as a `RemoteError`, and is not retried. */
// biome-ignore lint/suspicious/noConfusingVoidType: a handler without a return statement replies with null
export type RequestHandler = (request: ConsumerRecord, context: RequestContext) => Reply | void | Promise<Reply | void>;

/**
 * The options of `serve`: those of `work`, with the defaults group `serve.<topic>`, concurrency 16,
 * `lockMs` 5,000 and no dead letters.
 */
export type ServeOptions = Partial<WorkOptions>;

export class RequestServer {
  readonly #context: ClientContext;
  readonly #replyTopic: string;
  readonly #handler: RequestHandler;
  readonly #onError: ServeOptions["onError"];
  readonly #send: Send;
  readonly #cipher: ReplyCipher | undefined;

  constructor(context: ClientContext, topic: string, handler: RequestHandler, { onError }: ServeOptions, send: Send) {
    this.#context = context;
    this.#replyTopic = replyTopicOf(topic);
    this.#handler = handler;
    this.#onError = onError;
    this.#send = send;
    this.#cipher = ReplyCipher.of(context);
  }

  /**
   * Handles one request, and resolves once its reply is stored or its deadline has passed. If this
   * throws, the queue delivers the request again.
   */
  async handle(job: Job): Promise<void> {
    const { clock } = this.#context.ports;
    const id = job.header(requestHeaders.id) ?? "";
    const deadline = wholeNumber(job.header(requestHeaders.deadline));
    const partition = wholeNumber(job.header(requestHeaders.replyPartition));
    if (id === "" || id.length > requestIdLengthMax || deadline === undefined || partition === undefined)
      return job.reject("the record is not a request: a header is missing or malformed");
    if (deadline <= clock.wallMs()) return;
    // A caller of 0.5.0 sends no key, and can read only a plain reply.
    const callerKey = job.header(requestHeaders.replyKey);
    const key = callerKey === undefined ? undefined : this.#cipher?.keyFor(callerKey);
    if (callerKey !== undefined && key === undefined) return job.reject("the reply cannot be encrypted for its key");
    if (!(await this.#hasPartition(partition, job.signal)))
      return job.reject(`${this.#replyTopic} has no partition ${partition}`);
    const timeoutMs = Math.min(deadline - clock.wallMs(), requestBounds.timeoutMs.max);
    if (timeoutMs <= 0) return;
    await withDeadline(clock, timeoutMs, `request ${id}`, job.signal, async (signal) => {
      const seal = (reply: ProducerRecord) => (key === undefined ? reply : this.#cipher!.seal(key, reply));
      const send = (reply: ProducerRecord) =>
        this.#send(this.#replyTopic, { ...seal(reply), key: id, partition }, signal);
      try {
        await this.#respond(job, { signal, deadline }, send);
      } catch (error) {
        const hasExpired = signal.aborted && !job.signal.aborted;
        if (!hasExpired) throw error;
      }
    });
  }

  async #respond(job: Job, context: RequestContext, send: (reply: ProducerRecord) => Promise<unknown>): Promise<void> {
    const fail = async (error: unknown) => {
      this.#context.tracing.fail(job, error);
      await send({ value: null, headers: { [requestHeaders.error]: causeText(error) } });
      this.#onError?.(error, job);
    };
    let reply: ProducerRecord;
    try {
      reply = this.#recordOf((await this.#handler(job, context)) ?? null);
    } catch (error) {
      return fail(error);
    }
    try {
      await send(reply);
    } catch (error) {
      // Running the handler again would not make its reply acceptable.
      if (!(error instanceof ClusterError) || error.retriable) throw error;
      await fail(error);
    }
  }

  /**
   * Turns a handler's return value into the reply record, and copies its bytes.
   * @throws {ClusterError} INVALID_RECORD
   */
  #recordOf(reply: Reply): ProducerRecord {
    if (typeof reply !== "object" || reply === null || !("value" in reply)) return copyOf({ value: reply });
    this.#context.unknownOptions.check("reply", reply);
    return copyOf({ value: reply.value, headers: reply.headers });
  }

  async #hasPartition(partition: number, signal: AbortSignal): Promise<boolean> {
    const { metadata } = this.#context;
    if (partition in (await metadata.resolve(this.#replyTopic, signal)).partitions) return true;
    return partition in (await metadata.resolveFresh(this.#replyTopic, signal)).partitions;
  }
}

function wholeNumber(text: string | undefined): number | undefined {
  return text !== undefined && /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}
