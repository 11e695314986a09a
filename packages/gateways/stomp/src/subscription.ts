// One subscription: sends its MESSAGE frames within its prefetch, and keeps those that await an ack.

import type { AcknowledgeType } from "@varve/gateway";
import type { Consumer, Delivery, ExchangeError, Message, Subscriber } from "@varve/gateway-exchanges";
import type { Client } from "./client.ts";
import { encodeFrame, expressible, type Headers } from "./codec.ts";
import { type Destination, destinationOf } from "./destinations.ts";
import { invalidFrame, quoted, StompError } from "./errors.ts";
import { flag, wholeNumber } from "./headers.ts";
import { stompPrefetchMax } from "./limits.ts";
import { addMessageHeaders } from "./mapping.ts";

export interface SubscriptionOptions {
  /** A number that is unique among the connection's subscriptions. */
  readonly serial: number;
  /** The client's id for the subscription. STOMP 1.0 needs none. */
  readonly id: string | undefined;
  readonly destination: string;
  readonly kind: Destination["kind"];
  readonly headers: Headers;
  /** The heap of the selector that the subscription applies itself, if any. */
  readonly selectorBytes?: number;
}

const ackModes = ["auto", "client", "client-individual"];
/** The most messages that a queue acquires ahead for one subscription. */
const creditMax = 1_000;

export class Subscription implements Subscriber {
  readonly serial: number;
  readonly id: string | undefined;
  readonly destination: string;
  readonly isBrowser: boolean;
  readonly selectorBytes: number;
  /**
   * The queue that the subscription reads, set by `start`. "own" ends with the subscription, and "durable" when
   * the client says so.
   */
  queue: { readonly name: string; readonly lifetime: "own" | "durable" | "other" } | undefined;
  readonly #client: Client;
  readonly #kind: Destination["kind"];
  readonly #ackMode: string;
  readonly #prefetch: number;
  readonly #priority: number | undefined;
  /** The unacknowledged messages by number, in the order of delivery. Undefined if the client does not acknowledge. */
  readonly #unsettled: Map<number, Delivery> | undefined;
  #consumer: Consumer | undefined;
  #delivered = 0;
  #isDraining = false;

  /**
   * Creates a subscription from a SUBSCRIBE frame's headers.
   * @throws {StompError}
   */
  constructor(client: Client, { serial, id, destination, kind, headers, selectorBytes = 0 }: SubscriptionOptions) {
    this.#client = client;
    this.serial = serial;
    this.id = id;
    this.destination = destination;
    this.selectorBytes = selectorBytes;
    this.#kind = kind;
    this.isBrowser = flag(headers, "browser") ?? false;
    this.#ackMode = headers.get("ack") ?? "auto";
    if (!ackModes.includes(this.#ackMode))
      throw invalidFrame(`the header ack is ${quoted(this.#ackMode)}, not one of ${ackModes.join(", ")}`);
    const isUnbuffered = headers.get("consumer-window-size") === "0";
    const prefetch = wholeNumber(headers, "prefetch-count", "activemq.prefetchSize") ?? (isUnbuffered ? 1 : 0);
    this.#prefetch = Math.min(prefetch || stompPrefetchMax, stompPrefetchMax);
    const priority = Number(headers.get("x-priority"));
    this.#priority = Number.isFinite(priority) ? priority : undefined;
    if (this.#ackMode !== "auto" && !this.isBrowser) this.#unsettled = new Map();
  }

  /** Starts consuming from a queue. Messages follow after the next `wake`. */
  async start(queue: NonNullable<Subscription["queue"]>, selector: string | undefined): Promise<void> {
    this.queue = queue;
    this.#consumer = await this.#client.host.consume(queue.name, this, {
      selector,
      priority: this.#priority,
      isBrowser: this.isBrowser,
      followsGroups: this.#ackMode === "client",
    });
  }

  /** Stops the deliveries, and returns the unacknowledged messages to the queue. */
  async stop(): Promise<void> {
    const cancelled = this.#consumer?.cancel();
    this.#consumer = undefined;
    for (const delivery of this.#unsettled?.values() ?? []) delivery.settle("abandon");
    this.#unsettled?.clear();
    await cancelled;
  }

  wake(): void {
    this.#consumer?.wake();
    if (this.isBrowser && !this.#isDraining) this.#browse().catch((error) => this.#client.output.failLater(error));
  }

  credit(): number {
    return this.#client.output.takesMessages ? this.#window : 0;
  }

  blockedCredit(): number {
    return this.#client.output.takesMessages ? 0 : this.#window;
  }

  get #window(): number {
    return this.#unsettled === undefined ? creditMax : Math.min(creditMax, this.#prefetch - this.#unsettled.size);
  }

  deliver(message: Message, delivery: Delivery): void {
    const { version, output } = this.#client;
    const headers = this.#headersOf(destinationOf(message, this.destination, this.#kind));
    headers.set("redelivered", String(delivery.isRedelivered));
    addMessageHeaders(headers, message);
    output.send(encodeFrame("MESSAGE", headers, version, message.body));
    if (this.#unsettled === undefined) delivery.settle("accept");
    else this.#unsettled.set(this.#delivered, delivery);
  }

  cancelled(error: ExchangeError): void {
    const detail = `the subscription to ${quoted(this.destination)} has ended: ${error.message}`;
    this.#client.output.failLater(new StompError("Server cancelled subscription", detail));
  }

  hasDelivered(number: number): boolean {
    return number <= this.#delivered;
  }

  /**
   * Acknowledges a message, and in `client` mode the earlier ones too. Resolves with the first failure to store
   * that.
   */
  settle(number: number, ackType: AcknowledgeType): Promise<ExchangeError | undefined> {
    const unsettled = this.#unsettled;
    if (!unsettled?.has(number)) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      let pending = 0;
      let firstFailure: ExchangeError | undefined;
      const stored = (failure: ExchangeError | undefined) => {
        firstFailure ??= failure;
        if (--pending === 0) resolve(firstFailure);
      };
      for (const at of this.#ackMode === "client" ? unsettled.keys() : [number]) {
        if (at > number) break;
        pending += 1;
        unsettled.get(at)!.settle(ackType, stored);
        unsettled.delete(at);
      }
      this.wake();
    });
  }

  /** Builds the STOMP headers of the next message, and gives it its number. */
  #headersOf(destination: string): Map<string, string> {
    const { version, id } = this.#client;
    const messageId = `${id}-${this.serial}-${++this.#delivered}`;
    const headers = new Map<string, string>();
    if (this.id !== undefined) headers.set("subscription", this.id);
    headers.set("destination", expressible(destination, version)).set("message-id", messageId);
    return version === "1.2" && this.#ackMode !== "auto" ? headers.set("ack", messageId) : headers;
  }

  /**
   * Sends the queue's messages to a subscription that only browses. As in ActiveMQ, it ends with an empty message
   * that has `browser:end`.
   */
  async #browse(): Promise<void> {
    const { version, output } = this.#client;
    this.#isDraining = true;
    // A drain also ends when the client is behind, so only one that brings nothing shows the end.
    for (let before = -1; this.#consumer !== undefined && output.takesMessages;) {
      if (before === this.#delivered) {
        const headers = this.#headersOf(this.destination).set("browser", "end");
        output.send(encodeFrame("MESSAGE", headers, version, new Uint8Array(0)));
        await this.stop();
      }
      before = this.#delivered;
      await this.#consumer?.drain();
    }
    this.#isDraining = false;
  }
}
