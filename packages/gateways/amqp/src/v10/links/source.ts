// Turns a receiver's source into a consumer of a queue. A topic's subscription is a queue bound to its exchange.

import {
  type BindingSpec,
  bindingKeyOf,
  type Consumer,
  formatAddress,
  type Subscriber,
  selectorBytesOf,
  selectorOf,
  topicExchange,
} from "@varve/gateway-exchanges";
import { isKind, type Value } from "../codec/decoder.ts";
import { codes } from "../codec/descriptors.ts";
import { composite, described, type Field, map, symbol, symbols } from "../codec/encoder.ts";
import type { Fields } from "../codec/fields.ts";
import { AmqpError, amqpErrorOf, hasKind } from "../errors.ts";
import { ManagementReplies } from "../management/replies.ts";
import type { Peer, StopCause } from "../peer.ts";
import { type Attach, managementAddress, priorityProperty, settleModes } from "./link.ts";
import {
  addressOf,
  capabilitiesField,
  createDynamic,
  declareTemporary,
  deleteTemporary,
  directReplyCapability,
  mayCreate,
} from "./nodes.ts";
import { type StreamFilters, streamFiltersOf } from "./stream-filters.ts";

export interface OpenSource {
  readonly consumer: Consumer;
  /**
   * The `source` field of the `attach` frame with which this node responds. It names only the filters that are
   * applied.
   */
  readonly field: Field;
}

interface Filters {
  selector?: { readonly key: string; readonly text: string };
  noLocalKey?: string;
  /** The link's filters that no other field of this object covers, each with its key. */
  others?: [string, Value][];
  stream?: StreamFilters;
}

interface Terminus {
  readonly address: string;
  readonly isDynamic: boolean;
  readonly isTopic: boolean;
  readonly filters: Filters;
  readonly capabilities: readonly Value[];
}

type Topic = Pick<BindingSpec, "source" | "routingKey" | "selector">;

const outcomes = ["accepted", "rejected", "released", "modified"].map((name) => `amqp:${name}:list`);
/** How often a link tries to join a shared subscription, which may end with its last consumer at that very moment. */
const joinAttemptsMax = 3;

export class Source {
  isBrowser = false;
  isNoLocal = false;
  readonly #peer: Peer;
  #temporaryQueue: string | undefined;
  #durableQueue: string | undefined;

  constructor(peer: Peer) {
    this.#peer = peer;
  }

  /** Starts consuming from the link's source. Call `close` afterwards, even if this fails. */
  async open(attach: Attach, subscriber: Subscriber): Promise<OpenSource> {
    const { source, priority } = attach;
    if (source === undefined) return this.#recover(attach, subscriber);
    const { host } = this.#peer;
    if (attach.isManagement) {
      const consumer = new ManagementReplies(this.#peer, attach.name, subscriber);
      return { consumer, field: composite(codes.source, [managementAddress]) };
    }
    const [isDynamic, capabilities, filters] = [source.flag(4), source.multiple(10), filtersOf(source)];
    if (isDynamic && capabilities.includes(directReplyCapability) && attach.senderSettleMode === settleModes.settled) {
      const { address, consumer } = await host.consumeReplies(subscriber);
      const terminus = { address: `/queues/${address}`, isDynamic, isTopic: false, filters: {}, capabilities };
      return { consumer, field: this.#field(terminus) };
    }
    const [isDurable, isCopy] = [(source.unsigned(1) ?? 0) > 0 && !isDynamic, source.text(6) === "copy"];
    const selector = filters.selector?.text;
    if (selector !== undefined) selectorOf(selector);
    const dynamic = isDynamic ? await createDynamic(this.#peer, capabilities) : undefined;
    this.#temporaryQueue = dynamic?.queue;
    const text = dynamic?.address ?? source.text(0);
    if (!text) throw new AmqpError("amqp:invalid-field", "a source needs an address, or must be dynamic");
    const address = addressOf(text, capabilities);
    let consumer: Consumer;
    if (address.kind === "queue") {
      this.isBrowser = isCopy;
      if (mayCreate(this.#peer, text, address.name)) await host.ensureQueue(address.name);
      const isStream = host.describeQueue(address.name)?.type === "stream";
      if (isStream && filters.others !== undefined) filters.stream = streamFiltersOf(filters.others);
      if (isStream && priority !== undefined) this.#peer.warnIgnored("link property", priorityProperty);
      if (filters.noLocalKey !== undefined) this.#peer.warnIgnored("filter", filters.noLocalKey);
      const options = { selector, isBrowser: isCopy, priority, ...filters.stream?.options };
      consumer = await host.consume(address.name, subscriber, options);
    } else {
      this.isNoLocal = filters.noLocalKey !== undefined;
      const topic = { source: address.exchange, routingKey: bindingKeyOf(address), selector };
      const isShared = capabilities.includes("shared");
      if (isDurable || isShared) {
        const queue = this.#subscriptionName(attach.name, {
          isDurable,
          isShared,
          isGlobal: capabilities.includes("global"),
        });
        consumer = await this.#join(queue, topic, subscriber, { isDurable, isShared, priority });
      } else {
        this.#temporaryQueue = await declareTemporary(host);
        await host.bind(bindingOf(this.#temporaryQueue, topic));
        consumer = await host.consume(this.#temporaryQueue, subscriber, {});
      }
    }
    for (const [key] of filters.others ?? [])
      if (!filters.stream?.applied.has(key)) this.#peer.warnIgnored("filter", key);
    const isTopic = address.kind !== "queue";
    return { consumer, field: this.#field({ address: text, isDynamic, isTopic, filters, capabilities }) };
  }

  /**
   * Cleans up the link's source. Call it after the consumer was cancelled.
   * @returns why a durable subscription could not be deleted.
   */
  async close(cause: StopCause): Promise<AmqpError | undefined> {
    const { host } = this.#peer;
    await deleteTemporary(host, this.#temporaryQueue, cause);
    if (cause !== "link-closed" || this.#durableQueue === undefined) return undefined;
    try {
      await host.deleteQueue(this.#durableQueue, { ifUnused: true, ifEmpty: false });
      return undefined;
    } catch (error) {
      if (!hasKind(error, "precondition")) return amqpErrorOf(error);
      return new AmqpError("amqp:resource-locked", "the subscription stays, since it has other consumers");
    }
  }

  /**
   * Finds a durable subscription by the link's name, for an `attach` without a source. JMS unsubscribes by closing
   * such a link.
   */
  async #recover({ name, desiredCapabilities }: Attach, subscriber: Subscriber): Promise<OpenSource> {
    const isGlobal = desiredCapabilities.includes("global");
    const queue = this.#subscriptionName(name, { isDurable: true, isShared: isGlobal, isGlobal });
    const [binding] = await this.#bindingsOf(queue);
    if (binding === undefined) throw new AmqpError("amqp:not-found", `there is no durable subscription ${name}`);
    const consumer = await this.#peer.host.consume(queue, subscriber, {});
    this.#durableQueue = queue;
    const { source: exchange, routingKey, selector } = binding;
    const address = exchange === topicExchange ? routingKey : formatAddress({ kind: "exchange", exchange, routingKey });
    const filters = selector === undefined ? {} : { selector: { key: "jms-selector", text: selector } };
    const capabilities = isGlobal ? ["topic", "shared", "global"] : ["topic"];
    return { consumer, field: this.#field({ address, isDynamic: false, isTopic: true, filters, capabilities }) };
  }

  /**
   * Joins a subscription to a topic. As in JMS, a different topic or selector replaces the subscription, unless it
   * has consumers.
   */
  async #join(
    queue: string,
    topic: Topic,
    subscriber: Subscriber,
    { isDurable, isShared, priority }: { isDurable: boolean; isShared: boolean; priority: number | undefined },
  ): Promise<Consumer> {
    const { host } = this.#peer;
    const deleteUnused = () => host.deleteQueue(queue, { ifUnused: true, ifEmpty: false });
    for (let attempt = 1; ; attempt++) {
      const bindings = await this.#bindingsOf(queue);
      const isCurrent = bindings.some(
        ({ source, routingKey, selector }) =>
          source === topic.source && routingKey === topic.routingKey && selector === topic.selector,
      );
      if (!isCurrent && bindings.length > 0) {
        await deleteUnused().catch((error) => {
          if (!hasKind(error, "precondition")) throw error;
          throw new AmqpError("amqp:resource-locked", "the subscription is in use with another topic or selector");
        });
      }
      try {
        if (!isCurrent) {
          const spec = { name: queue, isDurable, isExclusive: false, isAutoDelete: true, arguments: [] };
          await (isDurable ? host.ensureQueue(queue) : host.declareQueue(spec));
          await host.bind(bindingOf(queue, topic)).catch(async (error) => {
            if (!hasKind(error, "unavailable")) await deleteUnused().catch(amqpErrorOf);
            throw error;
          });
        }
        const consumer = await host.consume(queue, subscriber, { isExclusive: !isShared, priority });
        if (isDurable) this.#durableQueue = queue;
        return consumer;
      } catch (error) {
        if (isDurable || !hasKind(error, "not-found") || attempt === joinAttemptsMax) throw error;
      }
    }
  }

  async #bindingsOf(queue: string): Promise<readonly BindingSpec[]> {
    try {
      return await this.#peer.host.bindingsOf(queue);
    } catch (error) {
      if (hasKind(error, "not-found")) return [];
      throw error;
    }
  }

  /**
   * Derives a subscription's name from a link's name. The links of a shared subscription differ only after a `|`.
   * Escaping keeps the names of two containers apart.
   */
  #subscriptionName(linkName: string, kind: { isDurable: boolean; isShared: boolean; isGlobal: boolean }): string {
    const name = kind.isShared ? linkName.split("|", 1)[0]! : linkName;
    const prefix = kind.isDurable ? "subscription" : "volatile-subscription";
    if (kind.isShared && kind.isGlobal) return `global-${prefix}.${name}`;
    return `${prefix}.${this.#peer.containerId.replace(/[.\\]/g, "\\$&")}.${name}`;
  }

  #field({ address, isDynamic, isTopic, filters: { selector, noLocalKey, stream }, capabilities }: Terminus): Field {
    const isDurable = this.#durableQueue !== undefined;
    const filters = [...(stream?.applied ?? [])].flatMap(([key, filter]) => [symbol(key), filter]);
    if (selector !== undefined) filters.push(symbol(selector.key), described(codes.selectorFilter, selector.text));
    if (this.isNoLocal) filters.push(symbol(noLocalKey), described(codes.noLocalFilter, []));
    return composite(codes.source, [
      address,
      isDurable ? 1 : 0,
      symbol(isDurable ? "never" : "link-detach"),
      null,
      isDynamic,
      null,
      symbol(isTopic || this.isBrowser ? "copy" : "move"),
      filters.length > 0 ? map(filters) : null,
      null,
      symbols(outcomes),
      capabilitiesField(capabilities),
    ]);
  }
}

function bindingOf(queue: string, topic: Topic): BindingSpec {
  return { ...topic, destination: queue, destinationKind: "queue", arguments: [] };
}

/** The heap that a receiver's selectors and SQL filters may take once they are compiled. */
export function compiledFilterBytes({ isReceiver, source }: Attach): number {
  const filters = isReceiver ? (source?.any(7) ?? null) : null;
  if (!isKind(filters, "map")) return 0;
  let bytes = 0;
  for (const [, filter] of filters.entries)
    if (isKind(filter, "described") && typeof filter.value === "string") bytes += selectorBytesOf(filter.value);
  return bytes;
}

function filtersOf(source: Fields): Filters {
  const filters: Filters = {};
  for (const [key, filter] of source.entries(7)) {
    if (typeof key !== "string") continue;
    if (!isKind(filter, "described") || (filter.code !== codes.noLocalFilter && filter.code !== codes.selectorFilter)) {
      filters.others ??= [];
      filters.others.push([key, filter]);
    } else if (filter.code === codes.noLocalFilter) filters.noLocalKey = key;
    else if (typeof filter.value !== "string") throw new AmqpError("amqp:invalid-field", "a selector must be a string");
    else if (filter.value.trim() !== "") filters.selector = { key, text: filter.value };
  }
  return filters;
}
