// Decodes the packets that a client sends, and enforces every rule that needs no connection state.

import { type Subject, textOfSubject } from "@varve/model";
import { malformed, PacketError, protocolError, reasonCodes } from "../errors.ts";
import type { Recipient } from "./encode.ts";
import {
  type AckPacket,
  type AckType,
  type ClientPacket,
  type ConnectPacket,
  type DisconnectPacket,
  type Properties,
  type ProtocolVersion,
  type Publication,
  type PublishPacket,
  packetTypes,
  type Qos,
  type SubscribePacket,
  type SubscriptionRequest,
  type TopicFilter,
  type UnsubscribePacket,
} from "./packets.ts";
import { noProperties, type PropertyPlace, readProperties } from "./properties.ts";
import { PacketReader } from "./reader.ts";
import { filterLevelsMax, parseTopicFilter } from "./topics.ts";

/** The most topic filters in one SUBSCRIBE or UNSUBSCRIBE. */
export const packetFiltersMax = 10_000;

const typeNames = ["type 0", ...Object.keys(packetTypes).map((name) => name.toUpperCase())];
const publishAckCodes = [0x00, 0x10, 0x80, 0x83, 0x87, 0x90, 0x91, 0x97, 0x99];
const releaseAckCodes = [0x00, 0x92];
const disconnectCodes = [0x00, 0x04, 0x80, 0x81, 0x82, 0x83, 0x90, 0x93, 0x94, 0x95, 0x96, 0x97, 0x98, 0x99];
const pingreq: ClientPacket = { type: "pingreq" };

/**
 * The size of the whole packet that starts at `at`, from its fixed header.
 * @returns 0 if that header is incomplete. @throws {PacketError}
 */
export function packetLength(bytes: Uint8Array, at: number): number {
  let length = 0;
  for (let count = 1; count <= 4; count += 1) {
    if (at + count >= bytes.length) return 0;
    const byte = bytes[at + count]!;
    length |= (byte & 0x7f) << (7 * (count - 1));
    if (byte < 0x80) return 1 + count + length;
  }
  throw malformed("the remaining length is longer than 4 bytes");
}

/**
 * Checks that a connection's first byte starts a CONNECT. This rejects another protocol before its second byte is
 * mistaken for a length.
 * @throws {PacketError}
 */
export function checkFirstByte(byte: number): void {
  if (byte === packetTypes.connect << 4) return;
  throw protocolError(byte === 0x16 ? "this port does not use TLS" : "the first packet is not an MQTT CONNECT");
}

/**
 * Guesses the protocol version of the CONNECT at `at`, which may be incomplete or malformed, in order to encode
 * its rejection. Before MQTT 5, only an unsupported version and an invalid client id get a CONNACK.
 */
export function peekVersion(bytes: Uint8Array, at: number): ProtocolVersion {
  let end = at + 1;
  while (end < at + 4 && bytes[end]! >= 0x80) end += 1;
  return bytes[end + 2] === 4 && (bytes[end + 7]! & 0x7f) === 5 ? 5 : 4;
}

/**
 * Decodes a connection's first packet, the CONNECT.
 * @param end is `at` plus its `packetLength`.
 * @throws {PacketError}
 */
export function decodeConnect(bytes: Uint8Array, at: number, end: number): ConnectPacket {
  checkFirstByte(bytes[at]!);
  const reader = bodyOf(bytes, at, end);
  const { version, isBridge } = readProtocol(reader);
  const flags = reader.uint8();
  const hasWill = (flags & 0x04) !== 0;
  const cleanStart = (flags & 0x02) !== 0;
  if (flags & 0x01) throw malformed("CONNECT has its reserved flag set");
  if (!hasWill && flags & 0x38 && version > 3) throw malformed("CONNECT has will flags, but no will");
  if (version < 5 && (flags & 0xc0) === 0x40) throw malformed("CONNECT has a password, but no user name");
  const keepAlive = reader.uint16();
  const properties = propertiesOf(reader, version, "CONNECT");
  if (properties.authenticationData !== undefined && properties.authenticationMethod === undefined)
    throw protocolError("CONNECT has authentication data, but no method");
  const clientId = reader.text("the client id");
  const will = hasWill ? readWill(reader, version, flags) : undefined;
  const username = flags & 0x80 ? reader.text("the user name") : undefined;
  const password = flags & 0x40 ? reader.binary() : undefined;
  checkEnd(reader, packetTypes.connect);
  if (clientId === "" && (version === 3 || (version === 4 && !cleanStart)))
    throw new PacketError(reasonCodes.clientIdentifierNotValid, "the client id is empty");
  return { type: "connect", version, isBridge, cleanStart, keepAlive, clientId, will, username, password, properties };
}

/**
 * Decodes a packet that follows the CONNECT.
 * @param end is `at` plus its `packetLength`.
 * @throws {PacketError}
 */
export function decodePacket(bytes: Uint8Array, at: number, end: number, from: Recipient): ClientPacket {
  const { version } = from;
  const type = bytes[at]! >> 4;
  const flags = bytes[at]! & 0x0f;
  const reader = bodyOf(bytes, at, end);
  if (type === packetTypes.publish) return readPublish(reader, version, flags);
  const hasQos = type === packetTypes.pubrel || type === packetTypes.subscribe || type === packetTypes.unsubscribe;
  // MQTT 3.1 sets DUP on any packet that it sends again.
  if ((version === 3 ? flags & 0x07 : flags) !== (hasQos ? 2 : 0))
    throw malformed(`${typeNames[type]} has the reserved flags ${flags}`);
  const packet = readBody(reader, from, type);
  checkEnd(reader, type);
  return packet;
}

function bodyOf(bytes: Uint8Array, at: number, end: number): PacketReader {
  // MQTT 3.1.1 allows a padded length, and some small clients always write two bytes.
  let body = at + 2;
  while (bytes[body - 1]! >= 0x80) body += 1;
  return new PacketReader(bytes, body, end);
}

function checkEnd(reader: PacketReader, type: number): void {
  if (reader.remaining > 0) throw malformed(`${typeNames[type]} has ${reader.remaining} bytes after its last field`);
}

function propertiesOf(reader: PacketReader, version: ProtocolVersion, place: PropertyPlace): Properties {
  return version === 5 ? readProperties(reader, place) : noProperties;
}

function readProtocol(reader: PacketReader): Pick<ConnectPacket, "version" | "isBridge"> {
  const name = reader.subject("the protocol name");
  if (name !== "MQTT" && name !== "MQIsdp") throw protocolError("the protocol name is not MQTT");
  const level = reader.uint8();
  const version = (level & 0x7f) as ProtocolVersion;
  if (name === "MQTT" ? version === 4 || version === 5 : version === 3)
    return { version, isBridge: level >= 0x80 && version < 5 };
  throw new PacketError(reasonCodes.unsupportedProtocolVersion, `protocol level ${level} is not supported`);
}

function readWill(reader: PacketReader, version: ProtocolVersion, flags: number): Publication {
  const qos = qosOf(flags >> 3);
  const properties = propertiesOf(reader, version, "will");
  const topic = readTopicName(reader);
  if (topic === "") throw protocolError("the will's topic is empty");
  return { topic, payload: reader.binary(), qos, retain: (flags & 0x20) !== 0, properties };
}

function qosOf(bits: number): Qos {
  if ((bits & 3) === 3) throw malformed("QoS 3 does not exist");
  return (bits & 3) as Qos;
}

function readTopicName(reader: PacketReader): Subject {
  const topic = reader.subject("the topic name");
  if (topic.includes("+") || topic.includes("#"))
    throw new PacketError(reasonCodes.topicNameInvalid, `the topic name ${quoted(topic)} has a wildcard`);
  return topic;
}

function quoted(subject: Subject): string {
  return JSON.stringify(textOfSubject(subject.slice(0, 100)));
}

function readPacketId(reader: PacketReader): number {
  const packetId = reader.uint16();
  if (packetId === 0) throw protocolError("the packet identifier is 0");
  return packetId;
}

function readPublish(reader: PacketReader, version: ProtocolVersion, flags: number): PublishPacket {
  const qos = qosOf(flags >> 1);
  const dup = (flags & 0x08) !== 0;
  if (dup && qos === 0) throw malformed("a PUBLISH with QoS 0 has DUP set");
  const topic = readTopicName(reader);
  const packetId = qos === 0 ? 0 : readPacketId(reader);
  const properties = propertiesOf(reader, version, "PUBLISH");
  if (properties.topicAlias === 0) throw new PacketError(reasonCodes.topicAliasInvalid, "the topic alias is 0");
  if (topic === "" && properties.topicAlias === undefined) throw protocolError("the topic name is empty");
  if (properties.subscriptionIdentifier !== undefined)
    throw protocolError("a client's PUBLISH has a subscription identifier");
  const payload = reader.view(reader.remaining);
  return { type: "publish", topic, payload, qos, retain: (flags & 1) !== 0, properties, dup, packetId };
}

function readBody(reader: PacketReader, from: Recipient, type: number): ClientPacket {
  const { version } = from;
  switch (type) {
    case packetTypes.puback:
      return readAck(reader, version, "puback", publishAckCodes);
    case packetTypes.pubrec:
      return readAck(reader, version, "pubrec", publishAckCodes);
    case packetTypes.pubrel:
      return readAck(reader, version, "pubrel", releaseAckCodes);
    case packetTypes.pubcomp:
      return readAck(reader, version, "pubcomp", releaseAckCodes);
    case packetTypes.subscribe:
      return readSubscribe(reader, from);
    case packetTypes.unsubscribe:
      return readUnsubscribe(reader, version);
    case packetTypes.pingreq:
      return pingreq;
    case packetTypes.disconnect:
      return readDisconnect(reader, version);
    case packetTypes.connect:
      throw protocolError("a second CONNECT");
    case packetTypes.auth:
      throw protocolError("AUTH without an authentication method");
    case 0:
      throw malformed("packet type 0 is reserved");
    default:
      throw protocolError(`only a server sends ${typeNames[type]}`);
  }
}

function readReasonCode(reader: PacketReader, version: ProtocolVersion, allowed: readonly number[]): number {
  const code = version === 5 && reader.remaining > 0 ? reader.uint8() : 0;
  if (!allowed.includes(code)) throw protocolError(`reason code 0x${code.toString(16)} is not allowed in this packet`);
  return code;
}

function readAck(reader: PacketReader, version: ProtocolVersion, type: AckType, codes: readonly number[]): AckPacket {
  const packetId = readPacketId(reader);
  const reasonCode = readReasonCode(reader, version, codes);
  if (reader.remaining > 0) propertiesOf(reader, version, "ack");
  return { type, packetId, reasonCode };
}

function readDisconnect(reader: PacketReader, version: ProtocolVersion): DisconnectPacket {
  const reasonCode = readReasonCode(reader, version, disconnectCodes);
  const properties = reader.remaining > 0 ? propertiesOf(reader, version, "DISCONNECT") : noProperties;
  return { type: "disconnect", reasonCode, properties };
}

/** Reads filters up to the packet's end. */
function readFilters<Item>(reader: PacketReader, finish: (filter: TopicFilter) => Item): Item[] {
  if (reader.remaining === 0) throw protocolError("the packet has no topic filter");
  const items: Item[] = [];
  while (reader.remaining > 0) {
    if (items.length === packetFiltersMax)
      throw new PacketError(reasonCodes.quotaExceeded, `the packet has more than ${packetFiltersMax} topic filters`);
    const text = reader.subject("a topic filter");
    const filter = parseTopicFilter(text);
    if (filter === undefined) {
      const isDeep = text.split("/", filterLevelsMax + 1).length > filterLevelsMax;
      const problem = isDeep ? `has more than ${filterLevelsMax} levels` : "is invalid";
      throw new PacketError(reasonCodes.topicFilterInvalid, `the topic filter ${quoted(text)} ${problem}`);
    }
    items.push(finish(filter));
  }
  return items;
}

function readSubscribe(reader: PacketReader, { version, isBridge = false }: Recipient): SubscribePacket {
  const packetId = readPacketId(reader);
  const { subscriptionIdentifier } = propertiesOf(reader, version, "SUBSCRIBE");
  const subscriptions = readFilters(reader, ({ text, filter, shareName }): SubscriptionRequest => {
    const options = reader.uint8();
    if (options & (version === 5 ? 0xc0 : 0xfc)) throw malformed("a subscription has reserved options set");
    const noLocal = (options & 0x04) !== 0 || (isBridge && shareName === undefined);
    const retainAsPublished = (options & 0x08) !== 0 || isBridge;
    const retainHandling = (options >> 4) as 0 | 1 | 2 | 3;
    if (retainHandling === 3) throw protocolError("retain handling 3 does not exist");
    if (noLocal && shareName !== undefined) throw protocolError("a shared subscription cannot have No Local");
    return { text, filter, shareName, qos: qosOf(options), noLocal, retainAsPublished, retainHandling };
  });
  return { type: "subscribe", packetId, subscriptionIdentifier, subscriptions };
}

function readUnsubscribe(reader: PacketReader, version: ProtocolVersion): UnsubscribePacket {
  const packetId = readPacketId(reader);
  propertiesOf(reader, version, "UNSUBSCRIBE");
  return { type: "unsubscribe", packetId, filters: readFilters(reader, ({ text }) => text) };
}
