// The `tx` that applications get in `transaction` and `pipeline`, which also takes typed topics.

import type { ConsumerRecord } from "../consumer/consumer-record.ts";
import type { Receipt, Settled } from "../producer/pending-batch.ts";
import type { ProducerRecord } from "../producer/producer-record.ts";
import { OpenTransaction } from "../transaction/open-transaction.ts";
import type { PipelineHandler, PipelineTransaction, Transaction, TransactionBody } from "../transaction/options.ts";
import type { ProducerRecordOf } from "./inference.ts";
import { deliveryErrorOf, latePostsMax } from "./producer.ts";
import { type Records, type SendContext, SendOrder } from "./send-order.ts";
import { isTopic, type TopicRef, topicName } from "./topic.ts";
import { isThenable } from "./values.ts";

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

export function typedBody<T>(context: SendContext, body: (tx: TypedTransaction) => T | Promise<T>): TransactionBody<T> {
  if (typeof body !== "function") return body;
  return (tx) => {
    const sends = new CallSends(context, tx);
    const view = {
      signal: tx.signal,
      send: (topic: TopicRef, records: unknown, options?: SendOptions) => sends.send(topic, records, options),
      post: (topic: TopicRef, record: unknown, settled?: Settled) => sends.post(tx, topic, record, settled),
      ready: () => sends.ready(tx),
    };
    return sends.finish(body(view as TypedTransaction)) as T | Promise<T>;
  };
}

export function typedPipelineHandler(
  context: SendContext,
  handler: (record: ConsumerRecord, tx: TypedPipelineTransaction) => unknown,
): PipelineHandler {
  if (typeof handler !== "function") return handler;
  return (record, tx) => {
    const sends = new CallSends(context, tx);
    const send = (topic: TopicRef, records: unknown, options?: SendOptions) => sends.send(topic, records, options);
    return sends.finish(handler(record, { signal: tx.signal, send } as TypedPipelineTransaction));
  };
}

/** The sends of one call of a body or handler. The call ends after them, and fails if one is invalid. */
class CallSends {
  readonly #context: SendContext;
  readonly #tx: Transaction | PipelineTransaction;
  #order: SendOrder | undefined;
  #failure: { readonly error: unknown } | undefined;
  #hasEnded = false;

  constructor(context: SendContext, tx: Transaction | PipelineTransaction) {
    this.#context = context;
    this.#tx = tx;
  }

  send(topic: TopicRef, records: unknown, options: SendOptions): Promise<unknown> {
    const order = this.#orderFor(topic);
    if (order === undefined) return this.#tx.send(topic as string, records as Records, options);
    const sent = order.send<unknown>(topic, records, {
      pass: (name, encoded) => this.#tx.send(name, encoded, options),
      failed: (_, error) => this.#fail(error),
    });
    // The call reports a failure, so the caller may ignore the promise.
    if (!this.#hasEnded) sent.catch(() => {});
    return sent;
  }

  post(tx: Transaction, topic: TopicRef, record: unknown, settled: Settled | undefined): boolean {
    const post = (name: string, encoded: unknown) => tx.post(name, encoded as ProducerRecord, settled);
    const order = this.#orderFor(topic);
    if (order === undefined) return post(topic as string, record);
    try {
      return order.submit(topic, record, post, (wait) => {
        const sent = wait({
          pass: (name, encoded) => tx.send(name, encoded as ProducerRecord),
          failed: (_, error) => this.#fail(error),
        });
        const report = (error: unknown) => {
          // After the end, nothing else would report the lost record.
          if (settled === undefined && !tx.signal.aborted) throw error;
          settled?.(deliveryErrorOf(topicName(topic), error), undefined);
        };
        void sent.then((receipt) => settled?.(undefined, receipt), report);
        return order.waiting < latePostsMax;
      });
    } catch (error) {
      this.#fail(error);
      throw error;
    }
  }

  ready(tx: Transaction): Promise<void> {
    return this.#order?.waiting ? this.#order.passed().then(() => tx.ready()) : tx.ready();
  }

  /** @param returned by the body or handler. */
  finish(returned: unknown): unknown {
    return isThenable(returned) ? Promise.resolve(returned).then((result) => this.#end(result)) : this.#end(returned);
  }

  #end(result: unknown): unknown {
    if (this.#order?.waiting) return this.#order.passed().then(() => this.#end(result));
    this.#hasEnded = true;
    if (this.#failure !== undefined) throw this.#failure.error;
    return result;
  }

  #orderFor(topic: TopicRef): SendOrder | undefined {
    if (isTopic(topic)) this.#order ??= new SendOrder(this.#context);
    return this.#order?.isDirect(topic) === false ? this.#order : undefined;
  }

  #fail(error: unknown): void {
    this.#failure ??= { error };
    if (this.#tx instanceof OpenTransaction && this.#tx.isOpen) this.#tx.fail(error);
  }
}
