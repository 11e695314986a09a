// An application message, and the form in which the catalog stores one: docs/formats/mqtt-sessions.md.

import { ByteWriter, bytesOfSubject, type Subject } from "@varve/model";
import type { MessageProperties, Publication, Qos } from "../codec/index.ts";
import { encodePropertyList, noProperties, readProperties, writeBinary } from "../codec/properties.ts";
import { PacketReader } from "../codec/reader.ts";

export interface Message {
  readonly topic: Subject;
  readonly payload: Uint8Array;
  readonly qos: Qos;
  readonly retain: boolean;
  readonly properties: MessageProperties;
  /** When the message expires, in Unix milliseconds. */
  readonly expiresAtMs: number | undefined;
  /** The publisher's client id, for No Local. Undefined if another protocol wrote the message. */
  readonly publisher: string | undefined;
}

/**
 * Converts a PUBLISH or a will to a `Message`, which shares its bytes.
 * @param nowMs the start of the expiry interval. As in Mosquitto, an interval of 0 is no expiry.
 * @param topic replaces the packet's topic, if that was given by a topic alias.
 */
export function messageOf(
  publication: Publication,
  publisher: string,
  nowMs: number,
  topic: Subject = publication.topic,
): Message {
  const { payload, qos, retain, properties } = publication;
  const seconds = properties.messageExpiryInterval;
  const expiresAtMs = seconds ? nowMs + seconds * 1_000 : undefined;
  return { topic, payload, qos, retain, properties: forwardedProperties(properties), expiresAtMs, publisher };
}

function forwardedProperties(properties: MessageProperties): MessageProperties {
  if (properties === noProperties) return properties;
  const { payloadFormat, contentType, responseTopic, correlationData, userProperties } = properties;
  return { payloadFormat, contentType, responseTopic, correlationData, userProperties };
}

/** Serializes a will or another publication, with all its properties. This is a stored format. */
export function encodePublication({ topic, payload, qos, retain, properties }: Publication): Uint8Array {
  const writer = new ByteWriter();
  const list = encodePropertyList(properties);
  writer.int8((qos << 1) | (retain ? 1 : 0));
  writeBinary(writer, bytesOfSubject(topic));
  writer.unsignedVarint(list.length);
  writer.raw(list);
  writer.raw(payload);
  return writer.toBytes();
}

/** Decodes what `encodePublication` has written. The result has views of `bytes`. */
export function decodePublication(bytes: Uint8Array): Publication {
  const reader = new PacketReader(bytes);
  const flags = reader.uint8();
  const topic = reader.subject("the topic name");
  const properties = readProperties(reader, "will");
  const payload = reader.view(reader.remaining);
  return { topic, payload, qos: (flags >> 1) as Qos, retain: (flags & 1) !== 0, properties };
}
