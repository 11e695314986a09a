// What a channel publishes: confirms, returns, and the messages of its transaction.

import { type Message, type PublishResult, QueueFullError, type Sender } from "@varve/gateway-exchanges";
import { invariant } from "@varve/model";
import { transactionBytesMax } from "../limits.ts";
import { bufferedBytesOf, detached } from "./assembly.ts";
import type { ConnectionContext, FailChannel } from "./context.ts";
import { preconditionFailed } from "./errors.ts";
import { messageOfPublication, type Publication } from "./mapping.ts";
import { methodId } from "./methods.ts";
import { tableOverheadBytes } from "./tables.ts";

const publishId = methodId("basic.publish");
/**
 * The fewest messages for which a confirm is written at once, instead of at the end of the event loop turn. The
 * client can then publish more while the node delivers these.
 */
const flushedConfirmsMin = 64;
const resolved = Promise.resolve();

export class Publishing {
  #mode: "plain" | "confirm" | "tx" = "plain";
  readonly #context: ConnectionContext;
  readonly #channel: number;
  readonly #fail: FailChannel;
  #sender: Sender | undefined;
  /**
   * The number of messages published on this channel so far. In confirm mode, it is also the last message's
   * delivery tag, and `#finished` and `#confirmed` count in the same way.
   */
  #published = 0;
  #finished = 0;
  #confirmed = 0;
  #isConfirmDue = false;
  /**
   * Whether a published message has failed. No message is confirmed after that, since `multiple` would cover the
   * failed one.
   */
  #hasFailed = false;
  /** The pending messages that have the `mandatory` flag, by their number in `#published`. */
  readonly #mandatory = new Map<number, Publication>();
  #idle: PromiseWithResolvers<void> | undefined;
  #uncommitted: { readonly message: Message; readonly publication: Publication }[] = [];
  #uncommittedBytes = 0;

  constructor(context: ConnectionContext, channel: number, fail: FailChannel) {
    this.#context = context;
    this.#channel = channel;
    this.#fail = fail;
  }

  get isTransactional(): boolean {
    return this.#mode === "tx";
  }

  /** Puts the channel into confirm or transaction mode. Call it only while no published message is pending. */
  select(mode: "confirm" | "tx"): void {
    if (this.#mode === mode) return;
    if (this.#mode !== "plain") throw preconditionFailed(`cannot switch from ${this.#mode} to ${mode} mode`);
    this.#mode = mode;
    this.#published = 0;
    this.#finished = 0;
  }

  publish(publication: Publication, replyAddress: string | undefined): void {
    this.#sender ??= this.#context.host.sender();
    if (this.#mode === "tx") return this.#buffer(this.#sender, detached(publication), replyAddress);
    this.#sender.publish(messageOfPublication(publication, this.#context.user, replyAddress), this.#onResult);
    this.#published += 1;
    if (publication.isMandatory) this.#mandatory.set(this.#published, publication);
  }

  /** Resolves once every message has its result, and its confirm was sent. Undefined if that is so now. */
  whenIdle(): Promise<void> | undefined {
    if (this.#finished === this.#published) return void this.#confirm();
    this.#idle ??= Promise.withResolvers();
    return this.#idle.promise;
  }

  async commit(): Promise<void> {
    const entries = this.#uncommitted;
    if (this.#sender === undefined || entries.length === 0) return;
    try {
      const results = await this.#sender.commit(entries.map(({ message }) => message));
      for (const [index, { publication }] of entries.entries())
        if (publication.isMandatory && results[index] === "unroutable") this.#return(publication);
    } finally {
      this.rollback();
    }
  }

  rollback(): void {
    this.#context.buffers.release(this.#uncommittedBytes);
    this.#uncommitted = [];
    this.#uncommittedBytes = 0;
  }

  #buffer(sender: Sender, publication: Publication, replyAddress: string | undefined): void {
    const message = messageOfPublication(publication, this.#context.user, replyAddress);
    const error = sender.check(message.exchange, message.routingKey);
    if (error !== undefined) throw error;
    const bytes = bufferedBytesOf(publication) + tableOverheadBytes(message.headers);
    if (this.#uncommittedBytes + bytes > transactionBytesMax)
      throw preconditionFailed(`a transaction may hold ${transactionBytesMax} bytes; commit more often`);
    this.#context.buffers.take(bytes);
    this.#uncommittedBytes += bytes;
    this.#uncommitted.push({ message, publication });
  }

  readonly #onResult = (result: PublishResult): void => {
    if (typeof result !== "string") this.#confirm();
    this.#finished += 1;
    const mandatory = this.#mandatory.size === 0 ? undefined : this.#mandatory.get(this.#finished);
    if (mandatory !== undefined) this.#mandatory.delete(this.#finished);
    if (typeof result !== "string") this.#reject(result);
    else if (mandatory !== undefined && result === "unroutable") this.#return(mandatory);
    if (this.#idle !== undefined && this.#finished === this.#published) {
      this.#confirm();
      this.#idle.resolve();
      this.#idle = undefined;
    } else if (this.#mode === "confirm" && !this.#isConfirmDue) {
      // The results of one batch arrive together, and share a frame.
      this.#isConfirmDue = true;
      void resolved.then(this.#confirm);
    }
  };

  readonly #confirm = (): void => {
    this.#isConfirmDue = false;
    if (this.#mode !== "confirm" || this.#hasFailed || this.#confirmed === this.#finished) return;
    const count = this.#finished - this.#confirmed;
    this.#markConfirmed();
    this.#context.output.method(this.#channel, "basic.ack", { deliveryTag: this.#finished, multiple: count > 1 });
    if (count >= flushedConfirmsMin) this.#context.output.flush();
  };

  #markConfirmed(): void {
    invariant(!this.#hasFailed, "a channel confirms a message after one has failed");
    this.#confirmed = this.#finished;
  }

  #reject(error: Exclude<PublishResult, string>): void {
    // Without confirms, a full queue drops the message in silence, as on RabbitMQ.
    if (this.#hasFailed || (this.#mode !== "confirm" && error instanceof QueueFullError)) return;
    if (this.#mode === "confirm" && (error.kind === "limit" || error.kind === "unavailable")) {
      this.#markConfirmed();
      const fields = { deliveryTag: this.#finished, multiple: false, requeue: false };
      this.#context.output.method(this.#channel, "basic.nack", fields);
    } else {
      this.#hasFailed = true;
      this.#fail(error, publishId);
    }
  }

  #return({ exchange, routingKey, properties, body }: Publication): void {
    const { output } = this.#context;
    output.method(this.#channel, "basic.return", { replyCode: 312, replyText: "NO_ROUTE", exchange, routingKey });
    output.content(this.#channel, properties, body);
  }
}
