// A connection's subscriptions and temporary queues: finds or declares the queue that each one reads.

import { type BindingSpec, bindingKeyOf, type QueueSpec, selectorBytesOf, selectorOf } from "@varve/gateway-exchanges";
import type { Client } from "./client.ts";
import type { Frame, Headers } from "./codec.ts";
import { type Destination, isPlain, parseDestination, queueSpecOf } from "./destinations.ts";
import { invalidFrame, overLimit, quoted } from "./errors.ts";
import { flag, required } from "./headers.ts";
import { durableNameHeaders, warnOfIgnoredHeaders } from "./ignored-headers.ts";
import { stompSubscriptionBytes, stompSubscriptionsMax } from "./limits.ts";
import { Subscription, type SubscriptionOptions } from "./subscription.ts";

type Source = Pick<BindingSpec, "source" | "routingKey" | "selector">;

const temporary: QueueSpec = { name: "", isDurable: false, isExclusive: true, isAutoDelete: false, arguments: [] };
const noHeaders: Headers = new Map();
/** The longest subscription id or destination, since these stay in memory. */
const nameLengthMax = 1_024;

export class Subscriptions {
  readonly #client: Client;
  /** The connection's subscriptions by id, or by destination if they have none. */
  readonly #byId = new Map<string, Subscription>();
  readonly #bySerial = new Map<number, Subscription>();
  /**
   * The connection's temporary queues, by destination. `implicit` reads the queue until the client subscribes
   * itself.
   */
  readonly #temporaries = new Map<string, { readonly name: string; implicit: Subscription | undefined }>();
  #lastSerial = 0;
  /** The new subscriptions that get no message until `wakeStarted`, so that their receipts come first. */
  #started: Subscription[] = [];

  constructor(client: Client) {
    this.#client = client;
  }

  /** Handles a SUBSCRIBE frame. Call `wakeStarted` after the receipt. */
  async subscribe(frame: Frame): Promise<void> {
    const { headers } = frame;
    const text = required(frame, "destination");
    const id = this.#client.version === "1.0" ? headers.get("id") : required(frame, "id");
    if (this.#byId.has(id ?? text)) throw invalidFrame(`the subscription ${quoted(id ?? text)} exists already`);
    warnOfIgnoredHeaders(this.#client.node, frame);
    const durableName = this.#durableName(headers);
    const destination = parseDestination(
      text,
      durableName !== undefined || headers.get("subscription-type") === "MULTICAST",
    );
    // The prefix asks Artemis to compare text with numbers, which always happens here.
    const selector =
      headers
        .get("selector")
        ?.replace(/^convert_string_expressions:/, "")
        .trim() || undefined;
    if (selector !== undefined) selectorOf(selector);
    // On an exchange, the selector belongs to a binding, which the catalog counts.
    const selectorBytes = selector === undefined || destination.kind === "exchange" ? 0 : selectorBytesOf(selector);
    const subscription = this.#create({ id, destination: text, kind: destination.kind, headers, selectorBytes });
    this.#byId.set(id ?? text, subscription);
    if (destination.kind !== "exchange")
      await subscription.start({ name: await this.#queueOf(destination, headers), lifetime: "other" }, selector);
    else {
      const source = { source: destination.exchange, routingKey: bindingKeyOf(destination), selector };
      await this.#client.host.checkExchange(source.source);
      await subscription.start(await this.#boundQueueOf(source, frame, durableName), undefined);
    }
    this.#started.push(subscription);
  }

  async unsubscribe(frame: Frame): Promise<void> {
    const { headers } = frame;
    const { host, version } = this.#client;
    const durableName = this.#durableName(headers);
    const isDeleted = durableName !== undefined || isDurable(headers);
    const key = headers.get("id") ?? (version === "1.0" ? headers.get("destination") : undefined);
    const subscription = this.#byId.get(key ?? "") ?? this.#findUnnamed(headers, durableName);
    if (subscription !== undefined) await this.#remove(subscription);
    let name = durableName;
    if (subscription?.queue?.lifetime === "own" || (isDeleted && subscription?.queue?.lifetime === "durable"))
      name = subscription.queue.name;
    else if (subscription === undefined && name === undefined) {
      if (!isDeleted || !headers.has("destination"))
        throw invalidFrame(`there is no subscription ${quoted(key ?? required(frame, "id"))}`);
      name = headers.get("x-queue-name") ?? unnamedQueueOf(frame);
    }
    if (name !== undefined) await host.deleteQueue(name, { ifUnused: false, ifEmpty: false });
  }

  /**
   * Returns the server-generated name of the temporary queue behind a destination, or undefined if there is no
   * such queue yet.
   */
  temporaryName(destination: string): string | undefined {
    return this.#temporaries.get(destination)?.name;
  }

  /**
   * Subscribes implicitly to a temporary queue. As in RabbitMQ, its messages arrive with the destination as their
   * subscription, and need no ack.
   */
  async subscribeTemporary(destination: string): Promise<void> {
    if (this.#temporaries.has(destination)) return;
    const implicit = this.#create({ id: destination, destination, kind: "temporary", headers: noHeaders });
    const { name } = await this.#client.host.declareQueue(temporary);
    this.#temporaries.set(destination, { name, implicit });
    await implicit.start({ name, lifetime: "other" }, undefined);
    implicit.wake();
  }

  /**
   * The message that an ACK or NACK names. Its subscription is undefined if that has ended.
   * @throws {StompError} if the connection never got it.
   */
  messageOf(frame: Frame): { readonly subscription: Subscription | undefined; readonly number: number } {
    const [name, other] = this.#client.version === "1.2" ? ["id", "message-id"] : ["message-id", "id"];
    const text = frame.headers.get(name!) ?? frame.headers.get(other!) ?? required(frame, name!);
    const [, session, serial, number] = /^(\w+)-(\d{1,15})-(\d{1,15})$/.exec(text) ?? [];
    const subscription = this.#bySerial.get(Number(serial));
    const isKnown = subscription?.hasDelivered(Number(number)) ?? Number(serial) <= this.#lastSerial;
    if (session !== this.#client.id || !isKnown) throw invalidFrame(`this connection got no message ${quoted(text)}`);
    return { subscription, number: Number(number) };
  }

  wakeStarted(): void {
    if (this.#started.length > 0) for (const subscription of this.#started.splice(0)) subscription.wake();
  }

  wakeAll(): void {
    for (const subscription of this.#bySerial.values()) subscription.wake();
  }

  #create(options: Omit<SubscriptionOptions, "serial">): Subscription {
    if (Math.max(options.id?.length ?? 0, options.destination.length) > nameLengthMax)
      throw invalidFrame(`a subscription's id or destination has more than ${nameLengthMax} characters`);
    if (Math.max(this.#bySerial.size, this.#temporaries.size) >= stompSubscriptionsMax)
      throw overLimit(`a connection has at most ${stompSubscriptionsMax} subscriptions`);
    const subscription = new Subscription(this.#client, { ...options, serial: ++this.#lastSerial });
    this.#client.account.take(bytesOf(subscription));
    this.#bySerial.set(subscription.serial, subscription);
    this.#client.connection.labels.subscriptions = this.#bySerial.size;
    return subscription;
  }

  #remove(subscription: Subscription): Promise<void> {
    const key = subscription.id ?? subscription.destination;
    if (this.#byId.get(key) === subscription) this.#byId.delete(key);
    if (this.#bySerial.delete(subscription.serial)) this.#client.account.release(bytesOf(subscription));
    this.#client.connection.labels.subscriptions = this.#bySerial.size;
    return subscription.stop();
  }

  /** Finds the subscription that an UNSUBSCRIBE without an id refers to. */
  #findUnnamed(headers: Headers, durableName: string | undefined): Subscription | undefined {
    if (headers.has("id")) return undefined;
    const destination = headers.get("destination");
    return [...this.#byId.values()].find((subscription) =>
      durableName === undefined ? subscription.destination === destination : subscription.queue?.name === durableName,
    );
  }

  async #queueOf(destination: Exclude<Destination, { kind: "exchange" }>, headers: Headers): Promise<string> {
    const { host } = this.#client;
    if (destination.kind === "queue") {
      if (destination.ifMissing === "create")
        await declare(this.#client, queueSpecOf(destination.name, headers, lasting));
      return destination.name;
    }
    const known = this.#temporaries.get(destination.name);
    if (known?.implicit !== undefined) await this.#remove(known.implicit);
    const { name } = known ?? (await host.declareQueue(temporary));
    this.#temporaries.set(destination.name, { name, implicit: undefined });
    return name;
  }

  async #boundQueueOf(
    source: Source,
    frame: Frame,
    durableName: string | undefined,
  ): Promise<NonNullable<Subscription["queue"]>> {
    const { host } = this.#client;
    const { headers } = frame;
    const isLasting = durableName !== undefined || isDurable(headers);
    const sharedName = headers.get("x-queue-name");
    const given = durableName ?? sharedName ?? (isLasting ? unnamedQueueOf(frame) : "");
    const spec = queueSpecOf(given, headers, { isLasting });
    const name = await declare(this.#client, given === "" ? { ...temporary, arguments: spec.arguments } : spec);
    // As in JMS, a durable subscription with another topic or selector starts empty.
    if (isLasting && given !== sharedName && (await host.bindingsOf(name)).some((bound) => differs(bound, source))) {
      await host.deleteQueue(name, { ifUnused: true, ifEmpty: false });
      await declare(this.#client, spec);
    }
    await host.bind({ ...source, destination: name, destinationKind: "queue", arguments: [] });
    return { name, lifetime: given === "" ? "own" : isLasting ? "durable" : "other" };
  }

  /**
   * Returns the queue name for a durable subscription that the headers name in the way of ActiveMQ or Artemis.
   * Undefined without such a header.
   */
  #durableName(headers: Headers): string | undefined {
    const header = durableNameHeaders.find((name) => headers.has(name));
    if (header === undefined) return undefined;
    const { clientId } = this.#client.caller;
    if (clientId === "") throw invalidFrame(`${header} needs a client-id in CONNECT`);
    return queueNameOf(clientId, headers.get(header)!);
  }
}

function bytesOf({ id = "", destination, selectorBytes }: Subscription): number {
  return stompSubscriptionBytes + 2 * (id.length + destination.length) + selectorBytes;
}

/** Returns the queue name for a durable subscription in RabbitMQ's form, which its id and destination identify. */
function unnamedQueueOf(frame: Frame): string {
  return queueNameOf("stomp-subscription", required(frame, "id"), required(frame, "destination"));
}

/** Joins the parts of a queue name with dots, and escapes them as Artemis does, so that no two lists give one name. */
function queueNameOf(...parts: readonly string[]): string {
  return parts.map((part) => part.replace(/[\\.]/g, "\\$&")).join(".");
}

export const lasting = { isLasting: true };

/**
 * Declares a subscription's queue.
 * @returns its name.
 */
export async function declare({ host }: Client, spec: QueueSpec): Promise<string> {
  if (!isPlain(spec)) return (await host.declareQueue(spec)).name;
  await host.ensureQueue(spec.name);
  return spec.name;
}

function isDurable(headers: Headers): boolean {
  return flag(headers, "durable") ?? flag(headers, "persistent") ?? false;
}

function differs(one: Source, other: Source): boolean {
  return one.source !== "" && (["source", "routingKey", "selector"] as const).some((key) => one[key] !== other[key]);
}
