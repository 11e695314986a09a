// The client returned by `connect`. It creates producers and consumers, and closes them with
// itself.

import type { Acks } from "@varve/api";
import { ClusterError, type Codec } from "@varve/model";
import { Admin } from "./admin.ts";
import { closedError } from "./brokers.ts";
import type { ClientContext } from "./client-context.ts";
import { Consumer } from "./consumer/consumer.ts";
import type { Assignment, ConsumerOptions } from "./consumer/consumer-options.ts";
import { abandonable } from "./deadline.ts";
import { GroupConsumer } from "./group/group-consumer.ts";
import type { GroupConsumerOptions, Subscription } from "./group/group-options.ts";
import type { Member } from "./group/member.ts";
import type { Receipt } from "./producer/pending-batch.ts";
import { Producer, type ProducerOptions, type SendOptions, type WaitOptions } from "./producer/producer.ts";
import type { ProducerRecord } from "./producer/producer-record.ts";
import { RawClient } from "./producer/raw-client.ts";
import { startRun } from "./run/dispatcher.ts";
import type { GroupRun, RecordHandler, RunOptions } from "./run/run-options.ts";
import type { Pipeline, PipelineHandler, PipelineOptions, TransactionBody, TransactionOptions } from "./transaction/options.ts";
import { Transactions } from "./transaction/transactions.ts";

export interface VarveSendOptions extends SendOptions {
  /** See `ProducerOptions.acks`. Default "all". */
  readonly acks?: Acks | undefined;
  readonly compression?: Codec | undefined;
}

/** A client of one cluster. Release it with `close` or `await using`. */
export class Varve implements AsyncDisposable {
  readonly admin: Admin;
  /** For tools that write encoded batches. Applications use `send` or `producer`. */
  readonly raw: RawClient;
  readonly #context: ClientContext;
  /** The shared producers behind `send`, keyed by acks and compression. */
  readonly #senders = new Map<string, Producer>();
  readonly #producers = new Set<Producer>();
  readonly #consumers = new Set<Consumer>();
  readonly #members = new Set<Member>();
  readonly #transactions: Transactions;
  #areProducersClosed = false;
  #closing: Promise<void> | undefined;

  /** Made by `connect`. */
  constructor(context: ClientContext) {
    this.#context = context;
    this.admin = new Admin(context);
    this.raw = new RawClient(context);
    this.#transactions = new Transactions(context, this.#members);
  }

  /**
   * Sends one or more records through a shared producer. Order is preserved per partition.
   * @returns a receipt for each record.
   * @throws as `Producer.send`. For an array, the first failure; other records may still be stored.
   */
  send(topic: string, record: ProducerRecord, options?: VarveSendOptions): Promise<Receipt>;
  send(topic: string, records: readonly ProducerRecord[], options?: VarveSendOptions): Promise<readonly Receipt[]>;
  async send(
    topic: string,
    records: ProducerRecord | readonly ProducerRecord[],
    options: VarveSendOptions = {},
  ): Promise<Receipt | readonly Receipt[]> {
    this.#context.unknownOptions.check("send", options);
    const { acks = "all", compression = "none", ...rest } = options;
    const key = `${acks} ${compression}`;
    let producer = this.#senders.get(key);
    if (producer === undefined) {
      producer = this.producer({ acks, compression });
      this.#senders.set(key, producer);
    }
    if (!isSeveral(records)) return producer.send(topic, records, rest);
    const sender = producer;
    return Promise.all(records.map((record) => sender.send(topic, record, rest)));
  }

  /** Creates a producer with its own settings, buffer and producer id. Closing the client closes it. */
  producer(options: ProducerOptions = {}): Producer {
    if (this.#areProducersClosed) throw closedError();
    const producer = new Producer(this.#context, options, (closed) => this.#forget(closed));
    this.#producers.add(producer);
    return producer;
  }

  /**
   * Joins a consumer group and reads the partitions assigned to this member, starting at the
   * group's committed offsets. See docs/groups.md.
   *
   * ```ts
   * for await (const record of varve.consume("orders", { group: "billing" })) await bill(record);
   * ```
   */
  consume(topics: Subscription, options: GroupConsumerOptions): GroupConsumer;
  /**
   * Reads topics or partitions without a group. Starts at once; leaving the loop closes the consumer.
   *
   * ```ts
   * for await (const record of varve.consume("orders", { from: "earliest", signal })) console.log(record.offset, record.text());
   * ```
   */
  consume(what: string | readonly string[] | readonly Assignment[], options?: ConsumerOptions): Consumer;
  consume(what: Subscription | readonly Assignment[], options: ConsumerOptions | GroupConsumerOptions = {}): Consumer | GroupConsumer {
    if (this.#closing !== undefined) throw closedError();
    const hasGroup = "group" in options && options.group !== undefined;
    this.#context.unknownOptions.check(hasGroup ? "group consume" : "consume", options);
    if (hasGroup) return new GroupConsumer(this.#context, what as Subscription, options, this.#members);
    if (what instanceof RegExp) throw new ClusterError("INVALID_CONFIG", "a topic pattern needs the group option");
    for (const item of what) if (typeof item !== "string") this.#context.unknownOptions.check("assignment", item);
    const consumer = new Consumer(this.#context, what, options, (closed) => this.#consumers.delete(closed));
    this.#consumers.add(consumer);
    return consumer;
  }

  /**
   * Joins a consumer group and calls `handler` for each record, with ordered concurrency, retries
   * and an optional dead-letter topic. See docs/groups.md.
   *
   * ```ts
   * await varve.run("orders", { group: "mailer", concurrency: 64, orderBy: "key" }, sendMail);
   * ```
   */
  run(topics: Subscription, options: RunOptions, handler: RecordHandler): GroupRun {
    if (this.#closing !== undefined) throw closedError();
    this.#context.unknownOptions.check("run", options);
    this.#context.unknownOptions.check("retry", options?.retry);
    return startRun(this.#context, topics, options, handler, this.#members);
  }

  /**
   * Runs `body` in a transaction, which commits when it returns and aborts when it throws. See
   * docs/transactions.md.
   *
   * ```ts
   * await varve.transaction(async (tx) => {
   *   await tx.send("debits", debit);
   *   await tx.send("credits", credit);
   * });
   * ```
   * @throws {CommitUnknownError} if the transaction may have committed. After any other error it has not.
   */
  async transaction<T>(body: TransactionBody<T>, options: TransactionOptions = {}): Promise<T> {
    this.#context.unknownOptions.check("transaction", options);
    return this.#transactions.run(body, options);
  }

  /**
   * Consumes, transforms and produces exactly once: what `handler` sends commits together with the
   * input's offsets. See docs/transactions.md.
   *
   * ```ts
   * await varve.pipeline({ id: "billing", from: "orders" }, (order, tx) => tx.send("invoices", invoiceOf(order)));
   * ```
   */
  pipeline(options: PipelineOptions, handler: PipelineHandler): Pipeline {
    if (this.#closing !== undefined) throw closedError();
    this.#context.unknownOptions.check("pipeline", options);
    return this.#transactions.pipeline(options, handler);
  }

  /**
   * Closes consumers, flushes producers and disconnects. Aborting the signal fails unacknowledged
   * records.
   */
  close(options: WaitOptions = {}): Promise<void> {
    this.#closing ??= this.#close(options);
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(options: WaitOptions): Promise<void> {
    for (const consumer of [...this.#consumers]) consumer.close();
    // Handlers that are finishing may still send.
    if (this.#members.size > 0) await this.#closeMembers(options.signal);
    await this.#transactions.close(options);
    this.#areProducersClosed = true;
    const ended = await Promise.allSettled([...this.#producers].map((producer) => producer.close(options)));
    await this.#context.brokers.close();
    for (const outcome of ended) if (outcome.status === "rejected") throw outcome.reason;
  }

  /** A member reports its own failure, through its loop or its run. */
  async #closeMembers(signal: AbortSignal | undefined): Promise<void> {
    const members = [...this.#members];
    for (const member of members) member.close();
    try {
      await abandonable(Promise.allSettled(members.map(({ closed }) => closed)), signal);
    } catch (reason) {
      for (const member of members) member.abandon(reason);
    }
  }

  #forget(producer: Producer): void {
    this.#producers.delete(producer);
    for (const [key, sender] of this.#senders) if (sender === producer) this.#senders.delete(key);
  }
}

function isSeveral(records: ProducerRecord | readonly ProducerRecord[]): records is readonly ProducerRecord[] {
  return Array.isArray(records);
}
