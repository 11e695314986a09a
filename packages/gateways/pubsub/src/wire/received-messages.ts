// Encodes the messages of a StreamingPull response into a reusable buffer. `encode` gives the same fields, at several
// times the cost.

import { encodeUtf8 } from "@varve/model";
import { slabs } from "@varve/runtime";
import { lengthSize, uint32Size } from "@varve/transport-grpc";
import { encode } from "./encode.ts";
import { pubsubMessage } from "./messages.ts";
import type { Decoded } from "./schema.ts";

export interface ReceivedMessage {
  /** The message's ack id, which must be ASCII like its message id. */
  readonly ackId: string;
  readonly message: Decoded<typeof pubsubMessage>;
  readonly deliveryAttempt: number;
}

const tags = { received: 0x0a, ackId: 0x0a, message: 0x12, deliveryAttempt: 0x18, data: 0x0a, messageId: 0x1a };
const noBytes = new Uint8Array(0);

/**
 * Encodes a response with received messages.
 * @param rest the response's other fields.
 * @returns a leased buffer, which the caller must release.
 */
export function encodeReceived(all: readonly ReceivedMessage[], rest: Uint8Array): Uint8Array {
  const others = otherFieldsOf(all);
  const messageSize = ({ message }: ReceivedMessage, index: number) =>
    fieldSize(message.data.length) + fieldSize(message.messageId.length) + others[index]!.length;
  const receivedSize = ({ ackId, deliveryAttempt }: ReceivedMessage, size: number) =>
    fieldSize(ackId.length) + fieldSize(size) + (deliveryAttempt > 0 ? 1 + uint32Size(deliveryAttempt) : 0);
  const sizes = all.map(messageSize);
  const bytes = slabs.take(
    all.reduce((sum, received, index) => sum + fieldSize(receivedSize(received, sizes[index]!)), rest.length),
  );
  // One native pass over all texts is much faster than flattening each.
  const texts = encodeUtf8(all.map(({ ackId, message }) => ackId + message.messageId).join(""));
  let textAt = 0;
  let at = 0;
  for (let index = 0; index < all.length; index += 1) {
    const { ackId, message, deliveryAttempt } = all[index]!;
    at = writeHead(bytes, at, tags.received, receivedSize(all[index]!, sizes[index]!));
    at = writeText(bytes, at, tags.ackId, texts, textAt, ackId.length);
    textAt += ackId.length;
    at = writeHead(bytes, at, tags.message, sizes[index]!);
    at = writeBytes(bytes, writeHead(bytes, at, tags.data, message.data.length), message.data);
    at = writeText(bytes, at, tags.messageId, texts, textAt, message.messageId.length);
    textAt += message.messageId.length;
    at = writeBytes(bytes, at, others[index]!);
    if (deliveryAttempt > 0) at = writeHead(bytes, at, tags.deliveryAttempt, deliveryAttempt);
  }
  bytes.set(rest, at);
  return bytes;
}

/**
 * Encodes each message's attributes, publish time and ordering key. Consecutive messages often have the same ones,
 * and then share the encoding.
 */
function otherFieldsOf(all: readonly ReceivedMessage[]): Uint8Array[] {
  let fields: Uint8Array = noBytes;
  return all.map(({ message: { attributes, publishTime, orderingKey } }, index) => {
    const before = all[index - 1]?.message;
    if (before?.attributes !== attributes || before.publishTime !== publishTime || before.orderingKey !== orderingKey)
      fields = encode(pubsubMessage, { attributes, publishTime, orderingKey }, 64);
    return fields;
  });
}

function fieldSize(length: number): number {
  return 1 + lengthSize(length);
}

/**
 * Writes a field's tag and its length or integer value.
 * @returns the next position.
 */
function writeHead(bytes: Uint8Array, from: number, tag: number, value: number): number {
  let at = from;
  let rest = value;
  bytes[at++] = tag;
  for (; rest > 127; rest >>>= 7) bytes[at++] = (rest & 127) | 128;
  bytes[at++] = rest;
  return at;
}

function writeText(
  bytes: Uint8Array,
  from: number,
  tag: number,
  texts: Uint8Array,
  start: number,
  length: number,
): number {
  const at = writeHead(bytes, from, tag, length);
  for (let index = 0; index < length; index += 1) bytes[at + index] = texts[start + index]!;
  return at + length;
}

function writeBytes(bytes: Uint8Array, at: number, content: Uint8Array): number {
  bytes.set(content, at);
  return at + content.length;
}
