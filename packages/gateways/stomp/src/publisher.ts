// Publishes a connection's SEND frames, and creates their queues on first use.

import { ExchangeError, type Message, type PublishResult, type Sender } from "@varve/gateway-exchanges";
import { TimeSlicer } from "@varve/runtime";
import type { Client } from "./client.ts";
import type { Frame } from "./codec.ts";
import { type Destination, parseDestination, queueSpecOf, replyAddressOf, temporaryPrefix } from "./destinations.ts";
import { quoted } from "./errors.ts";
import { required } from "./headers.ts";
import { messageOfFrame } from "./mapping.ts";
import type { Finish } from "./steps.ts";
import { declare, lasting, type Subscriptions } from "./subscriptions.ts";

/** The most queues that a connection remembers to exist. */
const knownQueuesMax = 1_000;

export class Publisher {
  readonly #client: Client;
  readonly #subscriptions: Subscriptions;
  readonly #sender: Sender;
  readonly #knownQueues = new Set<string>();
  /**
   * The chain of retries, which keeps messages in order when they are published again because their queue was
   * deleted.
   */
  #retries: Promise<void> = Promise.resolve();
  #lastText = "";
  #lastDestination: Destination | undefined;

  constructor(client: Client, subscriptions: Subscriptions) {
    this.#client = client;
    this.#subscriptions = subscriptions;
    this.#sender = client.host.sender();
  }

  /**
   * Publishes the message of a SEND frame.
   * @throws {StompError | ExchangeError}
   */
  send(frame: Frame, receipt: string | undefined): void {
    const { steps } = this.#client;
    const destination = this.#destinationOf(frame);
    const message = this.#messageOf(frame, destination);
    if (this.#isPrepared(frame, destination)) return this.#publish(frame, destination, message, steps.add(receipt));
    steps.alone(undefined, () =>
      this.#prepare(frame, destination)
        .then(() => this.#publish(frame, destination, this.#messageOf(frame, destination), finish))
        .catch((error) => finish(error)),
    );
    const finish = steps.add(receipt);
  }

  /**
   * Validates a SEND frame of a transaction, whose message is stored only at the commit.
   * @throws {StompError | ExchangeError}
   */
  check(frame: Frame): void {
    const destination = this.#destinationOf(frame);
    const { exchange, routingKey } = this.#messageOf(frame, destination);
    const error = destination.kind === "exchange" ? this.#sender.check(exchange, routingKey) : undefined;
    if (error !== undefined) throw error;
  }

  /** Stores a transaction's messages, all or none. */
  async commit(frames: readonly Frame[]): Promise<void> {
    const messages: Message[] = [];
    const slicer = new TimeSlicer(this.#client.node.ports.clock);
    // A queue that has been deleted must be noticed before any message is stored.
    this.#knownQueues.clear();
    for (const frame of frames) {
      const destination = this.#destinationOf(frame);
      if (!this.#isPrepared(frame, destination)) await this.#prepare(frame, destination);
      messages.push(this.#messageOf(frame, destination));
      if (slicer.shouldYield) await slicer.yieldNow();
    }
    await this.#sender.commit(messages);
  }

  #destinationOf(frame: Frame): Destination {
    const text = required(frame, "destination");
    if (frame.headers.get("destination-type") === "MULTICAST") return parseDestination(text, true);
    if (text !== this.#lastText) this.#lastDestination = parseDestination(text, false);
    this.#lastText = text;
    return this.#lastDestination!;
  }

  #messageOf(frame: Frame, destination: Destination): Message {
    const nameOf = (temporary: string) => this.#subscriptions.temporaryName(temporary) ?? "";
    const text = frame.headers.get("reply-to") || undefined;
    const replyTo = text && (text.startsWith(temporaryPrefix) ? nameOf(text) : replyAddressOf(text));
    const route =
      destination.kind === "exchange"
        ? { exchange: destination.exchange, routingKey: destination.routingKey, replyTo }
        : {
            exchange: "",
            routingKey: destination.kind === "queue" ? destination.name : nameOf(destination.name),
            replyTo,
          };
    return messageOfFrame(frame, route, this.#client.node.ports.clock.wallMs());
  }

  #isPrepared({ headers }: Frame, destination: Destination): boolean {
    const replyTo = headers.get("reply-to");
    if (replyTo?.startsWith(temporaryPrefix) && this.#subscriptions.temporaryName(replyTo) === undefined) return false;
    if (destination.kind === "temporary") return this.#subscriptions.temporaryName(destination.name) !== undefined;
    return !mustExist(destination) || this.#knownQueues.has(destination.name);
  }

  async #prepare({ headers }: Frame, destination: Destination): Promise<void> {
    const replyTo = headers.get("reply-to");
    if (replyTo?.startsWith(temporaryPrefix)) await this.#subscriptions.subscribeTemporary(replyTo);
    if (destination.kind === "temporary") await this.#subscriptions.subscribeTemporary(destination.name);
    if (!mustExist(destination) || this.#knownQueues.has(destination.name)) return;
    if (destination.ifMissing === "create")
      await declare(this.#client, queueSpecOf(destination.name, headers, lasting));
    else if (headers.has("transaction")) await this.#requireQueue(destination.name);
    if (this.#knownQueues.size >= knownQueuesMax) this.#knownQueues.clear();
    this.#knownQueues.add(destination.name);
  }

  /** Throws unless a queue exists. Another connection's exclusive queue is a valid destination too. */
  async #requireQueue(name: string): Promise<void> {
    await this.#client.host.checkQueue(name).catch((error) => {
      if (!(error instanceof ExchangeError) || error.kind !== "locked") throw error;
    });
  }

  #publish(frame: Frame, destination: Destination, message: Message, finish: Finish): void {
    this.#sender.publish(message, (result) => {
      if (result !== "unroutable" || destination.kind !== "queue" || destination.ifMissing !== "create")
        return finish(failureOf(result, destination));
      const release = this.#client.connection.hold();
      this.#knownQueues.delete(destination.name);
      this.#retries = this.#retries
        .then(() => this.#prepare(frame, destination))
        .then(() => this.#sender.publish(message, (again) => finish(failureOf(again, destination))))
        .catch(finish)
        .finally(release);
    });
  }
}

function mustExist(destination: Destination): destination is Extract<Destination, { kind: "queue" }> {
  return destination.kind === "queue" && destination.ifMissing !== "drop";
}

/**
 * Returns the error for a publish's result, if any. A message to an exchange or a reply queue may reach no queue
 * without failing.
 */
function failureOf(result: PublishResult, destination: Destination): ExchangeError | undefined {
  if (result instanceof ExchangeError) return result;
  if (result === "stored" || !mustExist(destination)) return undefined;
  return new ExchangeError("not-found", `there is no queue ${quoted(destination.name)}`);
}
