// Handles the frames between CONNECT and DISCONNECT.

import { ExchangeError } from "@varve/gateway-exchanges";
import type { Client } from "./client.ts";
import type { Frame } from "./codec.ts";
import { flag } from "./headers.ts";
import { Publisher } from "./publisher.ts";
import { Subscriptions } from "./subscriptions.ts";
import { Transactions } from "./transactions.ts";

export class Commands {
  readonly subscriptions: Subscriptions;
  readonly #client: Client;
  #publisher: Publisher | undefined;
  #transactions: Transactions | undefined;

  constructor(client: Client) {
    this.#client = client;
    this.subscriptions = new Subscriptions(client);
  }

  /** Handles a client's frame by queueing its work, unless it throws. */
  handle(frame: Frame, receipt: string | undefined): void {
    const { steps } = this.#client;
    const isBuffered = frame.headers.has("transaction");
    switch (frame.command) {
      case "SEND":
        if (!isBuffered) return this.#usePublisher().send(frame, receipt);
        this.#usePublisher().check(frame);
        this.#useTransactions().add(frame);
        return steps.add(receipt)();
      case "ACK":
      case "NACK": {
        const settle = this.#settlementOf(frame);
        if (isBuffered) this.#useTransactions().add(frame);
        const finish = steps.add(receipt);
        if (isBuffered) return finish();
        // A failed ack only repeats a message, so it ends the connection only in place of a receipt.
        return void settle().then((failure) => finish(receipt === undefined ? undefined : failure));
      }
      case "SUBSCRIBE":
        return steps.alone(receipt, () => this.subscriptions.subscribe(frame));
      case "UNSUBSCRIBE":
        return steps.alone(receipt, () => this.subscriptions.unsubscribe(frame));
      case "BEGIN":
        this.#useTransactions().begin(frame);
        return steps.add(receipt)();
      case "COMMIT":
        return steps.alone(receipt, () => this.#useTransactions().end(frame, (frames) => this.#commit(frames)));
      default:
        return steps.alone(receipt, () => this.#useTransactions().end(frame));
    }
  }

  /** Aborts the transactions, and releases the unacknowledged messages. Never rejects. */
  close(): Promise<void> {
    this.#transactions?.close();
    this.#client.account.close();
    return this.#client.host.close();
  }

  #usePublisher(): Publisher {
    this.#publisher ??= new Publisher(this.#client, this.subscriptions);
    return this.#publisher;
  }

  #useTransactions(): Transactions {
    this.#transactions ??= new Transactions(this.#client);
    return this.#transactions;
  }

  /**
   * Returns the function that applies an ACK or NACK frame.
   * @throws {StompError}
   */
  #settlementOf(frame: Frame): () => Promise<ExchangeError | undefined> {
    const { subscription, number } = this.subscriptions.messageOf(frame);
    const ackType =
      frame.command === "ACK" ? "accept" : flag(frame.headers, "requeue") === false ? "reject" : "release";
    if (subscription !== undefined) return () => subscription.settle(number, ackType);
    const cause = "the message went back to its queue when its subscription ended";
    return async () => (ackType === "release" ? undefined : new ExchangeError("precondition", cause));
  }

  /**
   * Commits a transaction's frames. The acks follow the messages, so that a failure between them repeats work and
   * loses none.
   */
  async #commit(frames: readonly Frame[]): Promise<void> {
    const sends = frames.filter(({ command }) => command === "SEND");
    const acks = frames.filter(({ command }) => command !== "SEND").map((frame) => this.#settlementOf(frame));
    if (sends.length > 0) await this.#usePublisher().commit(sends);
    const failure = (await Promise.all(acks.map((settle) => settle()))).find((found) => found !== undefined);
    if (failure === undefined) return;
    throw new ExchangeError(
      failure.kind,
      `the transaction's messages are stored, but an ack failed: ${failure.message}`,
    );
  }
}
