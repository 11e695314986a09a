// A message as AMQP 0-9-1, AMQP 1.0 and STOMP share it. Its record: docs/formats/amqp-messages.md.

/**
 * The typed value of a message header or an argument. An integer is a bigint of any size, and a number is a
 * floating-point value.
 */
export type HeaderValue =
  | string
  | bigint
  | number
  | boolean
  | null
  | Uint8Array
  | { readonly kind: "timestamp"; readonly ms: number }
  | { readonly kind: "list"; readonly items: readonly HeaderValue[] }
  | { readonly kind: "table"; readonly entries: HeaderTable };

export type HeaderTable = readonly (readonly [name: string, value: HeaderValue])[];

export interface MessageProperties {
  readonly contentType?: string | undefined;
  readonly contentEncoding?: string | undefined;
  readonly correlationId?: string | undefined;
  /**
   * Where to send replies: a queue's name in the same virtual host, or an address such as `/topic/NAME` that
   * `parseAddress` accepts.
   */
  readonly replyTo?: string | undefined;
  readonly messageId?: string | undefined;
  /** AMQP 0-9-1's type, AMQP 1.0's subject and JMSType. */
  readonly type?: string | undefined;
  /** The user who published the message. A publisher may name only its own user. */
  readonly userId?: string | undefined;
  readonly appId?: string | undefined;
  /** The message's timestamp in Unix milliseconds, as the sender gave it. */
  readonly timestampMs?: number | undefined;
  /** The message's priority, from 0 to 255. */
  readonly priority?: number | undefined;
  /** The sender's persistence flag. It is only passed on, since every message is stored. */
  readonly isPersistent?: boolean | undefined;
  /** The message's time to live, counted from its arrival in each queue. Dead-lettering removes it. */
  readonly ttlMs?: number | undefined;
  /** When the message expires, in Unix milliseconds. Dead-lettering removes it. */
  readonly expiresAtMs?: number | undefined;
  /** Unix time before which no consumer gets the message. */
  readonly deliverAtMs?: number | undefined;
  /**
   * The message group, which becomes the record's key. The messages of one group are delivered one at a time, in
   * order.
   */
  readonly groupId?: string | undefined;
}

export interface Death {
  readonly queue: string;
  readonly reason: "rejected" | "expired" | "maxlen" | "delivery_limit";
  readonly count: number;
  readonly firstTimeMs: number;
  readonly lastTimeMs: number;
  readonly exchange: string;
  readonly routingKeys: readonly string[];
  /** The message's own TTL, which dead-lettering has removed. */
  readonly ttlMs?: number | undefined;
}

export interface Message {
  /** The message's body, which is stored as the record's value. */
  readonly body: Uint8Array;
  /**
   * The exchange that the message was published to. Empty for the default exchange, whose routing key is a queue's
   * name.
   */
  readonly exchange: string;
  readonly routingKey: string;
  /** Further routing keys, from the headers `CC` and `BCC`. They are not stored. */
  readonly moreRoutingKeys?: readonly string[] | undefined;
  readonly properties: MessageProperties;
  /** The headers that the publishing application has set. */
  readonly headers: HeaderTable;
  /**
   * The publisher's own encoding of everything but the body, kept so that consumers of the same protocol lose no
   * field type or order. Once stored it is untrusted, since any producer can write it. `ttlMs`, `expiresAtMs` and
   * `deaths` override it.
   */
  readonly original?: { readonly protocol: "amqp091" | "amqp10"; readonly bytes: Uint8Array } | undefined;
  /** The message's dead-letter history, the latest first. Only dead-lettering sets it. */
  readonly deaths?: readonly Death[] | undefined;
}

/** Returns a copy of the message with another body. */
export function withBody(message: Message, body: Uint8Array): Message {
  const { exchange, routingKey, moreRoutingKeys, properties, headers, original, deaths } = message;
  return { body, exchange, routingKey, moreRoutingKeys, properties, headers, original, deaths };
}

/** Whether two messages share everything but their bodies. It compares objects by identity. */
export function differsOnlyInBody(one: Message, other: Message): boolean {
  return (
    one.properties === other.properties &&
    one.headers === other.headers &&
    one.routingKey === other.routingKey &&
    one.exchange === other.exchange &&
    one.moreRoutingKeys === other.moreRoutingKeys &&
    one.original?.bytes === other.original?.bytes &&
    one.deaths === other.deaths
  );
}
