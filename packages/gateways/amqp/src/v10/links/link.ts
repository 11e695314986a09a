// What a session and its links need from each other, and the client's attach (AMQP 1.0, 2.7.3).

import { type Field, map, symbol } from "../codec/encoder.ts";
import type { Fields } from "../codec/fields.ts";
import type { AmqpError } from "../errors.ts";
import { lookUp } from "../mapping/sections.ts";
import type { OutgoingDeliveries } from "../outgoing-deliveries.ts";
import type { Peer, StopCause } from "../peer.ts";

export interface Link {
  readonly handle: number;
  /** Responds to the attach. @throws to reject the link, which is then stopped. */
  open(attach: Attach): Promise<void>;
  flow(flow: Fields): void;
  /**
   * Stops the link, and resolves when its work is durable. Called once.
   * @returns an error for the node's `detach`.
   */
  stop(cause: StopCause): Promise<AmqpError | undefined>;
}

export interface LinkSession {
  readonly peer: Peer;
  readonly outgoing: OutgoingDeliveries;
  send(code: number, fields: Field[]): void;
  /**
   * Sends a `flow` frame for a link.
   * @param linkFields the frame's fields from `handle` on.
   */
  sendFlow(linkFields: readonly Field[]): void;
  /** Settles an incoming delivery. */
  settle(deliveryId: number, state: Field): void;
  /** Stops the link and detaches it with the error, unless it is stopping already. */
  failLink(link: Link, error: AmqpError): void;
}

export const managementAddress = "/management";
export const priorityProperty = "rabbitmq:priority";
export const pairedProperties: Field = map([symbol("paired"), true]);

export const settleModes = { unsettled: 0, settled: 1, mixed: 2 } as const;

export interface Attach {
  readonly name: string;
  readonly handle: number;
  /** Whether the client is the link's receiver, and not its sender. */
  readonly isReceiver: boolean;
  readonly senderSettleMode: number;
  readonly receiverSettleMode: number;
  readonly source: Fields | undefined;
  readonly target: Fields | undefined;
  readonly initialDeliveryCount: number;
  /** The largest message that the client accepts, or Infinity if it has set no limit. */
  readonly messageBytesMax: number;
  readonly desiredCapabilities: readonly unknown[];
  /** A receiver's consumer priority, from the link property `rabbitmq:priority`. */
  readonly priority: number | undefined;
  /** The property `paired`, which RabbitMQ's client for Python sets on every link. */
  readonly isPaired: boolean;
  /** Whether this is one of the two links to `/management`, which share their name. */
  readonly isManagement: boolean;
  /** The names of the link properties that the node does not use. */
  readonly ignoredProperties: readonly string[];
}

/**
 * Parses a client's `attach` frame.
 * @throws {AmqpError}
 */
export function readAttach(attach: Fields): Attach {
  const properties = attach.entries(13);
  const priority = lookUp(properties, priorityProperty);
  const hasPriority = attach.flag(2) && (typeof priority === "number" || typeof priority === "bigint");
  const isPaired = lookUp(properties, "paired") === true;
  const names = properties.flatMap(([name]) => (typeof name === "string" ? name : []));
  return {
    name: attach.text(0) ?? attach.missing(0),
    handle: attach.uint(1),
    isReceiver: attach.flag(2),
    senderSettleMode: Math.min(attach.unsigned(3) ?? settleModes.mixed, settleModes.mixed),
    receiverSettleMode: Math.min(attach.unsigned(4) ?? 0, 1),
    source: attach.composite(5),
    target: attach.composite(6),
    initialDeliveryCount: (attach.unsigned(9) ?? 0) >>> 0,
    messageBytesMax: attach.unsigned(10) || Number.POSITIVE_INFINITY,
    desiredCapabilities: attach.multiple(12),
    priority: hasPriority ? Number(priority) : undefined,
    isPaired,
    isManagement: isPaired && attach.composite(attach.flag(2) ? 5 : 6)?.any(0) === managementAddress,
    ignoredProperties: names.filter((name) => !(hasPriority && name === priorityProperty) && name !== "paired"),
  };
}
