// Maps a message to a record, and any producer's record to a message. Format: docs/formats/sqs.md.

import type { ConsumerRecord } from "@varve/client";
import type { Named, NamedRecord } from "@varve/gateway";
import { deadLetterHeaderPrefix, encodeUtf8, queueHeaders, toBase64, toHex } from "@varve/model";
import type { Hashing } from "@varve/runtime";
import { isFifoName, isQueueName } from "../queues/names.ts";
import { allowedTextOf, uuidOf } from "../wire/bytes.ts";
import { integerOf } from "../wire/input.ts";
import { isAttributeName, isAttributeType, isBinaryType, type MessageAttribute } from "./message-attributes.ts";
import { isToken, type NewMessage } from "./new-message.ts";

export const sqsHeaders = {
  prefix: "varve.via.sqs.",
  id: "varve.via.sqs.id",
  sender: "varve.via.sqs.sender",
  deduplicationId: "varve.via.sqs.deduplication.id",
  trace: "varve.via.sqs.trace",
  /**
   * The prefix of the header that holds an attribute's type, followed by its name. There is no such header for the
   * type String.
   */
  typePrefix: "varve.via.sqs.type.",
} as const;

/**
 * The message attribute that marks a body as base64-encoded, because the record's value is not text that SQS can
 * carry.
 */
export const base64Flag: MessageAttribute = { name: "varve.encoding", type: "String", value: encodeUtf8("base64") };

const groupPrefix = "sqs.";
const noBytes = new Uint8Array(0);

export function recordOf(message: NewMessage, messageId: string, sender: string, nowMs: number): NamedRecord {
  const { body, attributes, trace, groupId, deduplicationId, delayMs } = message;
  const control: [string, string | Uint8Array][] = [
    [sqsHeaders.id, messageId],
    [sqsHeaders.sender, sender],
  ];
  for (const { name, type } of attributes) if (type !== "String") control.push([sqsHeaders.typePrefix + name, type]);
  if (trace !== undefined) control.push([sqsHeaders.trace, trace.value]);
  if (delayMs > 0) control.push([queueHeaders.deliverAt, String(Math.ceil(nowMs + delayMs))]);
  if (deduplicationId !== undefined) control.push([sqsHeaders.deduplicationId, deduplicationId]);
  if ((deduplicationId ?? message.fixedId) !== undefined) control.push([queueHeaders.jobId, messageId]);
  const headers = attributes.map(({ name, value }) => [name, value] as const);
  return { key: groupId ?? null, value: body, headers, controlHeaders: control };
}

export const sequenceNumberOf = (offset: number): string => `1${String(Math.max(0, offset)).padStart(19, "0")}`;

/** A record as SQS sees it. Its headers may come from any producer, so each is checked. */
export class StoredMessage {
  readonly #queue: Named<unknown>;
  readonly #record: ConsumerRecord;
  readonly #hashing: Hashing;
  /** The record's headers, with the last value of each name. */
  readonly #headers = new Map<string, Uint8Array | null>();

  constructor(queue: Named<unknown>, record: ConsumerRecord, hashing: Hashing) {
    this.#queue = queue;
    this.#record = record;
    this.#hashing = hashing;
    for (const { key, value } of record.headers) this.#headers.set(key, value);
  }

  get isFromSqs(): boolean {
    return this.#headers.has(sqsHeaders.id);
  }

  get id(): string {
    return this.#token(sqsHeaders.id) ?? this.positionId("message");
  }

  /** Derives a UUID from the record's position and `purpose`, so that it is the same whenever this record is read. */
  positionId(purpose: string): string {
    const { partition, offset } = this.#record;
    return uuidOf(this.#hashing.hash("sha256", encodeUtf8(`${purpose} ${this.#queue.topicId} ${partition} ${offset}`)));
  }

  /** The message's SentTimestamp. As in SQS, a move to a dead-letter queue restarts it only for FIFO queues. */
  get sentMs(): number {
    const original = isFifoName(this.#queue.name) ? undefined : this.text(`${deadLetterHeaderPrefix}timestamp`);
    return integerOf(original, 0, Number.MAX_SAFE_INTEGER) ?? this.#record.timestamp;
  }

  /** When the message could first be received from this queue. */
  get dueMs(): number {
    return integerOf(this.text(queueHeaders.deliverAt), 0, Number.MAX_SAFE_INTEGER) ?? this.#record.timestamp;
  }

  get groupId(): string | undefined {
    const { key } = this.#record;
    if (key === null || key.length === 0) return undefined;
    const text = allowedTextOf(key);
    return text !== undefined && isToken(text) ? text : toHex(this.#hashing.hash("sha256", key));
  }

  get deduplicationId(): string {
    return this.#token(sqsHeaders.deduplicationId) ?? this.id;
  }

  /** How often this dead letter was received from the queue that it came from; 0 for any other message. */
  get earlierReceives(): number {
    if (this.sourceQueue === undefined) return 0;
    return integerOf(this.text(`${deadLetterHeaderPrefix}attempts`), 0, Number.MAX_SAFE_INTEGER) ?? 0;
  }

  /** The queue that this dead letter came from. */
  get sourceQueue(): string | undefined {
    const group = this.text(`${deadLetterHeaderPrefix}group`);
    const name = group?.startsWith(groupPrefix) ? group.slice(groupPrefix.length) : "";
    return isQueueName(name) ? name : undefined;
  }

  body(): { readonly text: string; readonly md5: string; readonly isBase64: boolean } {
    const value = this.#record.value ?? noBytes;
    const plain = allowedTextOf(value);
    const text = plain ?? toBase64(value);
    const md5 = toHex(this.#hashing.hash("md5", plain === undefined ? encodeUtf8(text) : value));
    return { text, md5, isBase64: plain === undefined };
  }

  /**
   * The record's headers as message attributes, except those that SQS would reject for an empty value or a name
   * that it does not allow.
   */
  attributes(): MessageAttribute[] {
    const attributes: MessageAttribute[] = [];
    for (const [name, value] of this.#headers) {
      if (value === null || value.length === 0 || !isAttributeName(name)) continue;
      const declared = this.text(sqsHeaders.typePrefix + name) ?? "";
      const type = isAttributeType(declared) ? declared : "String";
      attributes.push({ name, type: isBinaryType(type) || allowedTextOf(value) ? type : "Binary", value });
    }
    return attributes;
  }

  text(header: string): string | undefined {
    const value = this.#headers.get(header);
    return value ? allowedTextOf(value) : undefined;
  }

  #token(header: string): string | undefined {
    const text = this.text(header);
    return text !== undefined && isToken(text) ? text : undefined;
  }
}
