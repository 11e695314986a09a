// Maps messages to records and back. This is a stored format: docs/formats/messages.md.

import type { RecordField } from "@varve/client";
import type { BusMessage, OutgoingMessage } from "@varve/gateway";
import { encodeUtf8, messageHeaders, protocolHeaderPrefix } from "@varve/model";
import { isTopicName, type MessageProperties, type Qos, type UserProperty } from "../codec/index.ts";
import { noProperties } from "../codec/properties.ts";
import { fieldBytesMax, textOfBytes } from "../codec/strings.ts";
import type { Message } from "./message.ts";

type Header = readonly [name: string, value: RecordField];

/** The prefix of all record headers that only the MQTT gateway writes and reads. */
const mqttHeaderPrefix = `${protocolHeaderPrefix}mqtt.`;

const clientHeader = `${mqttHeaderPrefix}client`;
const qosHeader = `${mqttHeaderPrefix}qos`;
const retainHeader = `${mqttHeaderPrefix}retain`;
const formatHeader = `${mqttHeaderPrefix}format`;
/**
 * The prefix that is added to a user property's name in the record, if the name would otherwise act as one of
 * Varve's own headers.
 */
const escapePrefix = `${mqttHeaderPrefix}user.`;

const digits = ["0", "1", "2"].map(encodeUtf8);
const qosHeaders = digits.map((digit): Header => [qosHeader, digit]);
const noBytes = new Uint8Array(0);

export function toOutgoing(message: Message): OutgoingMessage {
  const { topic, payload, qos, retain, properties, expiresAtMs, publisher } = message;
  const { payloadFormat, contentType, responseTopic, correlationData, userProperties } = properties;
  const headers: Header[] = [];
  if (userProperties !== undefined)
    for (const [name, value] of userProperties) headers.push([isReserved(name) ? escapePrefix + name : name, value]);
  if (contentType !== undefined) headers.push([messageHeaders.contentType, contentType]);
  if (correlationData !== undefined) headers.push([messageHeaders.correlationId, correlationData]);
  if (expiresAtMs !== undefined) headers.push([messageHeaders.expiresAt, String(expiresAtMs)]);
  if (payloadFormat !== undefined) headers.push([formatHeader, digits[payloadFormat]!]);
  if (retain) headers.push([retainHeader, digits[1]!]);
  if (publisher !== undefined) headers.push([clientHeader, publisher]);
  headers.push(qosHeaders[qos]!);
  return { subject: topic, payload, replyTo: responseTopic, headers };
}

function isReserved(name: string): boolean {
  return name.startsWith("varve.") || name === messageHeaders.contentType;
}

/**
 * Converts a record from any producer to an MQTT message, without the headers that MQTT cannot express.
 * @returns undefined if the subject is not a valid topic name.
 */
export function messageOfRecord(source: Pick<BusMessage, "subject" | "replyTo" | "record">): Message | undefined {
  const { subject, replyTo, record } = source;
  if (!isTopicName(subject)) return undefined;
  let qos: Qos = 1;
  let retain = false;
  let expiresAtMs: number | undefined;
  let publisher: string | undefined;
  const found: { -readonly [Name in keyof MessageProperties]: MessageProperties[Name] } = {};
  let userProperties: UserProperty[] | undefined;
  for (const { key, value: given } of record.headers) {
    const value = given ?? noBytes;
    if (key === qosHeader) qos = (digitOf(value, 2) ?? 1) as Qos;
    else if (key === clientHeader) publisher = textOfBytes(value);
    else if (key === retainHeader) retain = digitOf(value, 1) === 1;
    else if (key === formatHeader) found.payloadFormat = digitOf(value, 1);
    else if (key === messageHeaders.contentType) found.contentType = textOfBytes(value);
    else if (key === messageHeaders.correlationId)
      found.correlationData = value.length <= fieldBytesMax ? value : undefined;
    else if (key === messageHeaders.expiresAt) expiresAtMs = timeOf(value);
    else if (key !== messageHeaders.replyTo) {
      const property = userPropertyOf(key, value);
      if (property === undefined) continue;
      userProperties ??= [];
      userProperties.push(property);
    }
  }
  if (userProperties !== undefined) found.userProperties = userProperties;
  if (replyTo !== undefined && isTopicName(replyTo)) found.responseTopic = replyTo;
  const properties = Object.keys(found).length === 0 ? noProperties : found;
  return { topic: subject, payload: record.value ?? noBytes, qos, retain, properties, expiresAtMs, publisher };
}

function digitOf(value: Uint8Array, max: number): number | undefined {
  const digit = value.length === 1 ? value[0]! - 0x30 : -1;
  return digit >= 0 && digit <= max ? digit : undefined;
}

function timeOf(value: Uint8Array): number | undefined {
  const text = textOfBytes(value) ?? "";
  return /^\d{1,16}$/.test(text) ? Number(text) : undefined;
}

function userPropertyOf(key: string, value: Uint8Array): UserProperty | undefined {
  const isEscaped = key.startsWith(escapePrefix);
  if (!isEscaped && key.startsWith(protocolHeaderPrefix)) return undefined;
  const name = textOfBytes(encodeUtf8(isEscaped ? key.slice(escapePrefix.length) : key));
  const text = textOfBytes(value);
  return name === undefined || text === undefined ? undefined : [name, text];
}
