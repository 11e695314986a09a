// Where a publisher's messages go: one queue or exchange, or with no address wherever each message's `to` says.

import { type Address, type Message, type PublishResult, parseAddress } from "@varve/gateway-exchanges";
import { codes } from "../codec/descriptors.ts";
import { composite, type Field } from "../codec/encoder.ts";
import { Fields } from "../codec/fields.ts";
import { accepted, released } from "../codec/frames.ts";
import { AmqpError, amqpErrorOf } from "../errors.ts";
import { namesTopic, toMessage } from "../mapping/incoming.ts";
import { propertyFields, readSections, type Sections } from "../mapping/sections.ts";
import type { Peer, StopCause } from "../peer.ts";
import type { Transaction } from "../transactions.ts";
import {
  addressOf,
  capabilitiesField,
  createDynamic,
  deleteTemporary,
  isServerNamed,
  mayCreate,
  requireQueue,
} from "./nodes.ts";

export type Report = (outcome: Field | AmqpError) => void;

export interface Target {
  /**
   * Opens the destination of a publisher's link.
   * @returns the target for the node's `attach` response.
   */
  open(target: Fields | undefined): Promise<Field>;
  /** Handles one complete message from the client. Either throws, or calls `report` once. */
  receive(payload: Uint8Array, transaction: Transaction | undefined, report: Report): void;
  /** Releases the link's destination. Called once, when every delivery has its outcome. */
  close(cause: StopCause): Promise<void>;
}

interface Route {
  readonly exchange: string;
  readonly routingKey: string;
  /** Whether to report a message that matched no queue. RabbitMQ's addresses do, but a topic may have no subscriber. */
  readonly isMandatory: boolean;
  readonly address: string;
}

/** The most queues that a link without a target address (an anonymous relay) remembers to exist. */
const knownQueuesMax = 256;

export class PublishTarget implements Target {
  readonly #peer: Peer;
  #route: Route | undefined;
  #temporaryQueue: string | undefined;
  readonly #knownQueues = new Set<string>();

  constructor(peer: Peer) {
    this.#peer = peer;
  }

  async open(given: Fields | undefined): Promise<Field> {
    // rhea's anonymous sender may have no target at all.
    const target = given ?? new Fields(codes.target, []);
    if (target.code !== codes.target) throw new AmqpError("amqp:not-implemented", "the target has an unknown type");
    const { host, sender } = this.#peer;
    const [isDynamic, capabilities] = [target.flag(4), target.multiple(6)];
    const dynamic = isDynamic ? await createDynamic(this.#peer, capabilities) : undefined;
    this.#temporaryQueue = dynamic?.queue;
    const text = dynamic?.address ?? target.text(0);
    if (text) {
      const route = routeOf(text, addressOf(text, capabilities));
      this.#route = route;
      const denial = sender.check(route.exchange, route.routingKey);
      if (denial !== undefined) throw denial;
      if (route.exchange === "" && !isDynamic)
        await requireQueue(host, route.routingKey, mayCreate(this.#peer, text, route.routingKey));
      this.#knownQueues.add(route.routingKey);
    }
    return composite(codes.target, [text, null, null, null, isDynamic, null, capabilitiesField(capabilities)]);
  }

  receive(payload: Uint8Array, transaction: Transaction | undefined, report: Report): void {
    const peer = this.#peer;
    // A transaction outlasts the read, which a view would keep in memory.
    const bytes = transaction === undefined ? payload : payload.slice();
    const sections = readSections(bytes);
    const route = this.#route ?? relayRouteOf(sections);
    const { exchange, routingKey } = route;
    const message = toMessage(bytes, sections, {
      exchange,
      routingKey,
      origin: peer.origin,
      nowMs: peer.clock.wallMs(),
    });
    const isReady = exchange !== "" || this.#knownQueues.has(routingKey) || isServerNamed(routingKey);
    if (transaction !== undefined || !isReady) {
      const denial = peer.sender.check(exchange, routingKey);
      if (denial !== undefined) throw denial;
    }
    const store = (): void => {
      if (transaction === undefined)
        return peer.sender.publish(message, (result) => report(this.#outcomeOf(result, message, route)));
      transaction.post(message, bytes.length);
      report(accepted);
    };
    if (isReady) return store();
    peer.exclusive(async () => {
      try {
        await requireQueue(peer.host, routingKey, mayCreate(peer, route.address, routingKey));
        if (this.#knownQueues.size >= knownQueuesMax) this.#knownQueues.clear();
        this.#knownQueues.add(routingKey);
        store();
      } catch (error) {
        report(amqpErrorOf(error));
      }
    });
  }

  close(cause: StopCause): Promise<void> {
    return deleteTemporary(this.#peer.host, this.#temporaryQueue, cause);
  }

  #outcomeOf(result: PublishResult, { exchange, routingKey }: Message, route: Route): Field | AmqpError {
    if (result === "stored") return accepted;
    if (result !== "unroutable") return amqpErrorOf(result);
    if (exchange !== "") return route.isMandatory ? released : accepted;
    // The next message creates it again.
    this.#knownQueues.delete(routingKey);
    return new AmqpError("amqp:not-found", `the queue ${routingKey} has been deleted`);
  }
}

function relayRouteOf({ properties, annotations }: Sections): Route {
  const to = properties?.text(propertyFields.to);
  if (!to) throw new AmqpError("amqp:precondition-failed", "a message on a link without an address needs `to`");
  return routeOf(to, parseAddress(to, { isTopic: namesTopic(annotations, "x-opt-jms-dest") }));
}

function routeOf(text: string, address: Address): Route {
  if (address.kind === "queue") return { exchange: "", routingKey: address.name, isMandatory: true, address: text };
  const { exchange, routingKey } = address;
  return { exchange, routingKey, isMandatory: text.startsWith("/exchanges/"), address: text };
}
