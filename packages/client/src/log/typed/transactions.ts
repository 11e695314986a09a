// The `tx` that applications get in `transaction` and `pipeline`, which also takes typed topics.

import { ClusterError } from "@varve/model";
import { untilAborted } from "@varve/runtime";
import { isThenable, type MaybePromise } from "../../base/async/maybe-promise.ts";
import type { Settled } from "../../base/errors/errors.ts";
import type { Receipt } from "../../base/receipt.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { copyOf, type ProducerRecord } from "../../base/records/producer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { deliveryErrorOf } from "../producer/settlement.ts";
import { OpenTransaction } from "../transaction/open-transaction.ts";
import type { PipelineHandler, PipelineTransaction, Transaction, TransactionBody } from "../transaction/options.ts";
import { encodeRecords, type Records } from "./encode-records.ts";
import type { ProducerRecordOf } from "./inference.ts";
import { isTopic, type TopicRef, topicName } from "./topic.ts";

/** `tx.post` returns false while this many sends wait for an async schema or codec. */
const pendingSendsMax = 4_096;

type SendOptions = Parameters<PipelineTransaction["send"]>[2];
type OneOrMany<T> = ProducerRecordOf<T> | readonly ProducerRecordOf<T>[];

/** A `Transaction` that also takes typed topics. An invalid value aborts it, like any record that fails. */
export interface TypedTransaction extends Transaction {
  send<T extends TopicRef>(topic: T, record: ProducerRecordOf<T>, options?: SendOptions): Promise<Receipt>;
  send<T extends TopicRef>(
    topic: T,
    records: readonly ProducerRecordOf<T>[],
    options?: SendOptions,
  ): Promise<readonly Receipt[]>;
  send<T extends TopicRef>(
    topic: T,
    records: OneOrMany<T>,
    options?: SendOptions,
  ): Promise<Receipt | readonly Receipt[]>;
  post<T extends TopicRef>(topic: T, record: ProducerRecordOf<T>, settled?: Settled): boolean;
}

/** A `PipelineTransaction` that also takes typed topics. An invalid value fails the handler's attempt. */
export interface TypedPipelineTransaction extends PipelineTransaction {
  send<T extends TopicRef>(topic: T, records: OneOrMany<T>, options?: SendOptions): Promise<void>;
}

/** A transaction in which jobs can be added or cancelled: the `tx` of `varve.transaction`, or of a pipeline's handler. */
export interface JobTransaction {
  readonly signal: AbortSignal;
  readonly send: (topic: never, records: never) => unknown;
}

export interface InTransaction {
  /**
   * The transaction in which to make the change, which takes effect only if it commits. It must belong to the
   * same client as the queue.
   */
  readonly tx: JobTransaction;
}

export function typedBody<T>(
  context: ClientContext,
  body: (tx: TypedTransaction) => T | Promise<T>,
): TransactionBody<T> {
  if (typeof body !== "function") return body;
  return (tx) => {
    const sends = new CallSends(context, tx);
    const view = {
      signal: tx.signal,
      send: sendOf(sends),
      post: (topic: TopicRef, record: unknown, settled?: Settled) => sends.post(tx, topic, record, settled),
      ready: () => sends.ready(tx),
    };
    return sends.finish(body(view as TypedTransaction)) as T | Promise<T>;
  };
}

export function typedPipelineHandler(
  context: ClientContext,
  handler: (record: ConsumerRecord, tx: TypedPipelineTransaction) => unknown,
): PipelineHandler {
  if (typeof handler !== "function") return handler;
  return (record, tx) => {
    const sends = new CallSends(context, tx);
    return sends.finish(handler(record, { signal: tx.signal, send: sendOf(sends) } as TypedPipelineTransaction));
  };
}

/**
 * The symbol under which a `tx.send` function refers to the tracker of its callback's sends (`CallSends`). It is
 * on the function rather than on `tx`, because stateful pipelines copy `send` into their own `tx`.
 */
const callKey = Symbol("call");

function sendOf(sends: CallSends): CallSends["send"] {
  const send = (topic: TopicRef, records: unknown, options?: SendOptions) => sends.send(topic, records, options);
  send[callKey] = sends;
  return send;
}

function callOf(tx: unknown): CallSends | undefined {
  return (tx as { send?: { [callKey]?: CallSends } } | null)?.send?.[callKey];
}

/** Whether a value is the `tx` of a transaction's body or of a pipeline's handler. */
export function isTransaction(tx: unknown): boolean {
  return callOf(tx) !== undefined;
}

/**
 * Sends the records that `prepare` returns in an application's transaction `tx`, in call order. The transaction's
 * callback counts as finished only after that, and fails if `prepare` does, so the caller may ignore the promise.
 */
export function sendPrepared(
  client: ClientContext,
  tx: unknown,
  topic: string,
  prepare: () => MaybePromise<Records>,
  options?: SendOptions,
): Promise<void> {
  const sends = callOf(tx);
  if (sends !== undefined) return sends.sendPrepared(client, topic, prepare, options);
  const problem = "tx is not what varve.transaction or a pipeline has passed to its function";
  return Promise.reject(new ClusterError("INVALID_CONFIG", problem));
}

/**
 * Tracks the sends that one call of a transaction's callback or a pipeline's handler makes. That call counts as
 * finished only once they are all encoded and passed to the transaction, and fails if one is invalid. An invalid
 * record must not reach the producer, where it would abort a pipeline's whole transaction.
 */
class CallSends {
  readonly #context: ClientContext;
  readonly #tx: Transaction | PipelineTransaction;
  /** Resolves once the latest send that had to wait, and so every earlier one, has been passed on or has failed. */
  #passed: Promise<unknown> | undefined;
  #pendingCount = 0;
  #failure: { readonly error: unknown } | undefined;
  #hasEnded = false;

  constructor(context: ClientContext, tx: Transaction | PipelineTransaction) {
    this.#context = context;
    this.#tx = tx;
  }

  send(topic: TopicRef, records: unknown, options: SendOptions): Promise<unknown> {
    if (!isTopic(topic) && this.#pendingCount === 0) return this.#tx.send(topic, records as Records, options);
    const sent = this.#send(topicName<string>(topic), () => encodeRecords(topic, records), options);
    // The call reports a failure, so the caller may ignore the promise.
    if (!this.#hasEnded) sent.catch(() => {});
    return sent;
  }

  sendPrepared(
    client: ClientContext,
    topic: string,
    prepare: () => MaybePromise<Records>,
    options: SendOptions,
  ): Promise<void> {
    if (this.#hasEnded) {
      const problem = "the function that got this tx has returned; add every job before it returns";
      return Promise.reject(new ClusterError("INVALID_TXN_STATE", problem));
    }
    const prepareOwn = () => {
      // The other client may be connected to another cluster.
      if (client.metadata === this.#context.metadata) return prepare();
      throw new ClusterError("INVALID_CONFIG", `tx belongs to another client; get queue ${topic} from that client`);
    };
    const sent = this.#send(topic, prepareOwn, options);
    const done = sent.then(() => {});
    done.catch(() => {});
    return done;
  }

  post(tx: Transaction, topic: TopicRef, record: unknown, settled: Settled | undefined): boolean {
    if (!isTopic(topic) && this.#pendingCount === 0) return tx.post(topic, record as ProducerRecord, settled);
    const name = topicName<string>(topic);
    try {
      const encoded = encodeRecords(topic, record);
      if (!(encoded instanceof Promise) && this.#pendingCount === 0)
        return tx.post(name, encoded as ProducerRecord, settled);
      const report = (error: unknown) => {
        // After the end, nothing else would report the lost record.
        if (settled === undefined && !tx.signal.aborted) throw error;
        settled?.(deliveryErrorOf(name, error), undefined);
      };
      void this.#sendInTurn(name, encoded, undefined).then(
        (receipt) => settled?.(undefined, receipt as Receipt),
        report,
      );
      return this.#pendingCount < pendingSendsMax;
    } catch (error) {
      this.#fail(error);
      throw error;
    }
  }

  ready(tx: Transaction): Promise<void> {
    return this.#pendingCount > 0 ? this.#passed!.then(() => tx.ready()) : tx.ready();
  }

  /**
   * Waits for the transaction's callback, and then for its sends to reach the transaction. Returns the callback's
   * result, or throws the first error of a send.
   * @param returned what the callback has returned, which may be a promise.
   */
  finish(returned: unknown): unknown {
    return isThenable(returned) ? Promise.resolve(returned).then((result) => this.#end(result)) : this.#end(returned);
  }

  #end(result: unknown): unknown {
    if (this.#pendingCount > 0) return this.#passed!.then(() => this.#end(result));
    this.#hasEnded = true;
    if (this.#failure !== undefined) throw this.#failure.error;
    return result;
  }

  #send(topic: string, prepare: () => MaybePromise<Records>, options: SendOptions): Promise<unknown> {
    try {
      const records = prepare();
      const isReady = !(records instanceof Promise) && this.#pendingCount === 0;
      return isReady ? this.#tx.send(topic, records, options) : this.#sendInTurn(topic, records, options);
    } catch (error) {
      this.#fail(error);
      return Promise.reject(error);
    }
  }

  /** Passes records on once they are ready, and this call's earlier sends have been passed on. */
  #sendInTurn(topic: string, records: MaybePromise<Records>, options: SendOptions): Promise<unknown> {
    // The caller may reuse its buffers.
    const ready =
      records instanceof Promise
        ? untilAborted(records, this.#tx.signal)
        : Promise.resolve(Array.isArray(records) ? records.map(copyOf) : copyOf(records as ProducerRecord));
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    this.#pendingCount += 1;
    this.#passed = Promise.allSettled([ready, this.#passed]).then(([result]) => {
      this.#pendingCount -= 1;
      try {
        if (result.status === "rejected") throw result.reason;
        resolve(this.#tx.send(topic, result.value, options));
      } catch (error) {
        this.#fail(error);
        reject(error);
      }
    });
    return promise;
  }

  #fail(error: unknown): void {
    this.#failure ??= { error };
    if (this.#tx instanceof OpenTransaction && this.#tx.isOpen) this.#tx.fail(error);
  }
}
