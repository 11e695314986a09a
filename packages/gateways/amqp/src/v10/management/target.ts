// Takes the requests to `/management`, which are HTTP over AMQP 1.0: the subject is the method, `to` is the path, and a
// response's subject is its status. They run in order with the connection's other commands.

import { Decoder, type Value } from "../codec/decoder.ts";
import { codes } from "../codec/descriptors.ts";
import { composite, described, encode, encoded, type Field, map } from "../codec/encoder.ts";
import { Fields } from "../codec/fields.ts";
import { accepted } from "../codec/frames.ts";
import { AmqpError, amqpErrorOf } from "../errors.ts";
import { managementRequestBytesMax } from "../limits.ts";
import { managementAddress } from "../links/link.ts";
import type { Report, Target } from "../links/target.ts";
import { propertyFields } from "../mapping/sections.ts";
import type { Peer } from "../peer.ts";
import type { Transaction } from "../transactions.ts";
import { respond } from "./routes.ts";

export class ManagementTarget implements Target {
  readonly #peer: Peer;
  readonly #name: string;

  constructor(peer: Peer, linkName: string) {
    this.#peer = peer;
    this.#name = linkName;
  }

  async open(): Promise<Field> {
    return composite(codes.target, [managementAddress]);
  }

  receive(payload: Uint8Array, transaction: Transaction | undefined, report: Report): void {
    const peer = this.#peer;
    if (transaction !== undefined) throw new AmqpError("amqp:not-allowed", "a request cannot be part of a transaction");
    if (payload.length > managementRequestBytesMax)
      throw new AmqpError("amqp:link:message-size-exceeded", `a request may have ${managementRequestBytesMax} bytes`);
    // A declaration keeps its values, which must not pin the read.
    const { properties, messageId, body } = readRequest(payload.slice());
    const [path, method] = [properties?.text(propertyFields.to), properties?.text(propertyFields.subject)];
    if (!path || !method) throw new AmqpError("amqp:invalid-field", "a request needs `to` and a subject");
    peer.exclusive(async () => {
      try {
        if (!peer.managementReplies.has(this.#name))
          throw new AmqpError("amqp:precondition-failed", "requests need a receiver of /management with the same name");
        const { status, value } = await respond(peer, method, path, body);
        const sections = [
          composite(codes.properties, [null, null, null, String(status), null, messageId]),
          described(codes.applicationProperties, map(["http:response", "1.1"])),
          described(codes.amqpValue, value),
        ];
        peer.managementReplies.get(this.#name)?.add(encode(sections));
        report(accepted);
      } catch (error) {
        report(amqpErrorOf(error));
      }
    });
  }

  async close(): Promise<void> {}
}

interface Request {
  properties: Fields | undefined;
  /** The request's message id, still encoded, since the client compares both its type and its value. */
  messageId: Field;
  body: Value;
}

/**
 * Parses a management request. Sections may come in any order, since RabbitMQ's client for Python sends an empty
 * body first.
 */
function readRequest(payload: Uint8Array): Request {
  const decoder = new Decoder(payload);
  const request: Request = { properties: undefined, messageId: null, body: null };
  while (decoder.position < payload.length) {
    const code = decoder.descriptor();
    const start = decoder.position;
    const value = decoder.value();
    if (code === codes.amqpValue || code === codes.data) request.body = value;
    if (code !== codes.properties) continue;
    request.properties = new Fields(code, value);
    const [id] = new Decoder(payload, start).encodedItems();
    request.messageId = id && encoded(id);
  }
  return request;
}
