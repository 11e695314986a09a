// Presents a record in one protocol's terms. Format: docs/formats/messages.md.

import type { ConsumerRecord, TopicId } from "@varve/client";
import {
  messageHeaders,
  type ProtocolName,
  protocols,
  type Subject,
  separatorOfTopic,
  subjectOfBytes,
  translateSubject,
} from "@varve/model";
import type { BusMessage, RecordPosition } from "./contract.ts";

/** How many leading bytes of a single-frame ZeroMQ message serve as its subject, for matching subscriptions. */
export const loneFrameMatchBytes = 1_024;
/** The most bytes of a key that are matched and checked as a subject. No protocol carries a longer subject. */
const keyBytesMax = 65_536;

export class RecordMessage implements BusMessage {
  readonly record: ConsumerRecord;
  /** The record's key: the subject with the topic's own separator, as ACLs name it. */
  readonly key: Subject | undefined;
  readonly subject: Subject;
  readonly #protocol: ProtocolName;
  readonly #topicId: TopicId;
  #position: RecordPosition | undefined;
  /** The cache of `encoded`, as a flat list that alternates an encoder and its result. */
  #encodings: unknown[] | undefined;

  constructor(protocol: ProtocolName, topicId: TopicId, record: ConsumerRecord) {
    const { key, value, topic } = record;
    this.record = record;
    this.#protocol = protocol;
    this.#topicId = topicId;
    this.key = key === null ? undefined : subjectOfBytes(key.length > keyBytesMax ? key.subarray(0, keyBytesMax) : key);
    if (this.key !== undefined) this.subject = this.#translate(this.key);
    else if (protocol !== "zeromq") this.subject = this.#translate(topic);
    else this.subject = value === null ? "" : subjectOfBytes(value.subarray(0, loneFrameMatchBytes));
  }

  get position(): RecordPosition {
    const { topic, partition, offset } = this.record;
    this.#position ??= { topic, topicId: this.#topicId, partition, offset };
    return this.#position;
  }

  get replyTo(): Subject | undefined {
    const value = this.#header(messageHeaders.replyTo);
    return value === undefined ? undefined : this.#translate(subjectOfBytes(value.subarray(0, keyBytesMax)));
  }

  /** When the message expires, in Unix milliseconds. Undefined without a valid expiry header. */
  get expiresAtMs(): number | undefined {
    const value = this.#header(messageHeaders.expiresAt);
    const text = value && subjectOfBytes(value.subarray(0, 17));
    return text !== undefined && /^\d{1,16}$/.test(text) ? Number(text) : undefined;
  }

  encoded<Encoded>(encoder: (message: BusMessage) => Encoded): Encoded {
    const at = this.#encodings?.indexOf(encoder) ?? -1;
    if (at >= 0) return this.#encodings![at + 1] as Encoded;
    const encoded = encoder(this);
    if (this.#encodings === undefined) this.#encodings = [encoder, encoded];
    else this.#encodings.push(encoder, encoded);
    return encoded;
  }

  #header(name: string): Uint8Array | undefined {
    return this.record.headers.findLast(({ key }) => key === name)?.value ?? undefined;
  }

  #translate(key: Subject): Subject {
    const { topic } = this.record;
    if (topic === (protocols[this.#protocol].topic ?? this.#protocol)) return key;
    return translateSubject(key, separatorOfTopic(topic), protocols[this.#protocol].separator);
  }
}
