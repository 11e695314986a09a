// Encodes the packets that a server sends. Callers give the codes of MQTT 5, whatever the version.

import { ByteWriter, type Subject, writeUnsignedVarint } from "@varve/model";
import { returnCodeOf } from "../errors.ts";
import { type AckType, type Properties, type ProtocolVersion, packetTypes, type Qos } from "./packets.ts";
import { encodePropertyList, noProperties } from "./properties.ts";
import { disallowedCharacters } from "./strings.ts";

/** The client's protocol version and limits from its CONNECT, which decide how packets to it are encoded. */
export interface Recipient {
  readonly version: ProtocolVersion;
  /**
   * Whether the client is a bridge. Its subscriptions have No Local and Retain As Published, so that messages do
   * not loop.
   */
  readonly isBridge?: boolean | undefined;
  /** The client's Maximum Packet Size. A reason string is omitted if the packet would be larger. */
  readonly maximumPacketSize?: number | undefined;
  /** The client's Request Problem Information. False omits reason strings, except in CONNACK and DISCONNECT. */
  readonly wantsProblemInformation?: boolean | undefined;
}

export const pingresp: Uint8Array = Uint8Array.of(packetTypes.pingresp << 4, 0);

const reasonLengthMax = 500;

export function encodeConnack(
  to: Recipient,
  reasonCode: number,
  sessionPresent = false,
  properties: Properties = noProperties,
): Uint8Array {
  const first = packetTypes.connack << 4;
  const flags = sessionPresent && to.version > 3 ? 1 : 0;
  if (to.version < 5) return Uint8Array.of(first, 2, flags, returnCodeOf(reasonCode));
  return encodeWithProperties(to, first, [flags, reasonCode], properties, []);
}

/** Encodes an ack, such as PUBACK. Before MQTT 5 an ack has no reason code, so it cannot report a failure. */
export function encodeAck(to: Recipient, type: AckType, packetId: number, reasonCode = 0, reason?: string): Uint8Array {
  const first = (packetTypes[type] << 4) | (type === "pubrel" ? 2 : 0);
  if (to.version === 5 && reasonCode !== 0)
    return encodeWithProperties(to, first, [packetId >> 8, packetId, reasonCode], problemOf(to, reason), []);
  const bytes = new Uint8Array(4);
  bytes[0] = first;
  bytes[1] = 2;
  bytes[2] = packetId >> 8;
  bytes[3] = packetId;
  return bytes;
}

/**
 * Encodes a SUBACK.
 * @param codes for each filter, the granted QoS or a failure.
 */
export function encodeSuback(to: Recipient, packetId: number, codes: readonly number[], reason?: string): Uint8Array {
  const known = to.version === 5 ? codes : codes.map((code) => Math.min(code, 0x80));
  return encodeWithProperties(to, packetTypes.suback << 4, [packetId >> 8, packetId], problemOf(to, reason), known);
}

export function encodeUnsuback(to: Recipient, packetId: number, codes: readonly number[]): Uint8Array {
  const known = to.version === 5 ? codes : [];
  return encodeWithProperties(to, packetTypes.unsuback << 4, [packetId >> 8, packetId], noProperties, known);
}

/** Encodes a DISCONNECT. Only MQTT 5 lets a server send one, and only after a successful CONNACK. */
export function encodeDisconnect(to: Recipient, reasonCode: number, reasonString?: string): Uint8Array {
  return encodeWithProperties(to, packetTypes.disconnect << 4, [reasonCode], { reasonString }, []);
}

function problemOf(to: Recipient, reasonString: string | undefined): Properties {
  return to.wantsProblemInformation === false ? noProperties : { reasonString };
}

function encodeWithProperties(
  to: Recipient,
  first: number,
  head: readonly number[],
  properties: Properties,
  tail: readonly number[],
): Uint8Array {
  // A reason can quote any input.
  const reasonString = properties.reasonString?.slice(0, reasonLengthMax).replace(disallowedCharacters, " ");
  const list = to.version === 5 ? encodePropertyList({ ...properties, reasonString }) : undefined;
  const writer = new ByteWriter();
  writer.int8(first);
  writer.unsignedVarint(head.length + (list === undefined ? 0 : varintLength(list.length) + list.length) + tail.length);
  for (const byte of head) writer.int8(byte);
  if (list !== undefined) {
    writer.unsignedVarint(list.length);
    writer.raw(list);
  }
  for (const byte of tail) writer.int8(byte);
  const bytes = writer.toBytes();
  if (reasonString === undefined || bytes.length <= (to.maximumPacketSize ?? bytes.length)) return bytes;
  return encodeWithProperties(to, first, head, { ...properties, reasonString: undefined }, tail);
}

/**
 * Encodes a PUBLISH whose packet identifier, if it has one, is still 0.
 * @param propertyLists are joined. Undefined before MQTT 5.
 */
export function encodePublish(
  topic: Subject,
  payload: Uint8Array,
  qos: Qos,
  retain: boolean,
  propertyLists: readonly Uint8Array[] | undefined,
): Uint8Array {
  let listsLength = 0;
  for (const list of propertyLists ?? []) listsLength += list.length;
  const propertiesLength = propertyLists === undefined ? 0 : varintLength(listsLength) + listsLength;
  const length = 2 + topic.length + (qos > 0 ? 2 : 0) + propertiesLength + payload.length;
  const bytes = new Uint8Array(1 + varintLength(length) + length);
  bytes[0] = (packetTypes.publish << 4) | (qos << 1) | (retain ? 1 : 0);
  let at = writeUnsignedVarint(bytes, 1, length);
  bytes[at++] = topic.length >> 8;
  bytes[at++] = topic.length;
  for (let index = 0; index < topic.length; index += 1) bytes[at++] = topic.charCodeAt(index);
  if (qos > 0) at += 2;
  if (propertyLists !== undefined) {
    at = writeUnsignedVarint(bytes, at, listsLength);
    for (const list of propertyLists) {
      bytes.set(list, at);
      at += list.length;
    }
  }
  bytes.set(payload, at);
  return bytes;
}

/** Writes the packet identifier and DUP flag into an encoded PUBLISH with QoS 1 or 2. */
export function setPacketId(publish: Uint8Array, packetId: number, dup: boolean): void {
  if (dup) publish[0]! |= 0x08;
  let at = 2;
  while (publish[at - 1]! >= 0x80) at += 1;
  at += 2 + ((publish[at]! << 8) | publish[at + 1]!);
  publish[at] = packetId >> 8;
  publish[at + 1] = packetId;
}

function varintLength(value: number): number {
  return value < 0x80 ? 1 : value < 0x4000 ? 2 : value < 0x20_0000 ? 3 : 4;
}
