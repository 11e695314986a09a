// The properties of MQTT 5 (section 2.2.2): one table for reading and writing.

import { ByteWriter, bytesOfSubject, encodeUtf8 } from "@varve/model";
import { malformed, PacketError, protocolError, reasonCodes } from "../errors.ts";
import type { Properties, UserProperty } from "./packets.ts";
import type { PacketReader } from "./reader.ts";
import { isTopicName } from "./topics.ts";

/** Where a client may put properties. */
export type PropertyPlace = "CONNECT" | "will" | "PUBLISH" | "ack" | "SUBSCRIBE" | "UNSUBSCRIBE" | "DISCONNECT";

type ValueType = "flag" | "uint16" | "uint32" | "varint" | "text" | "topic" | "binary";
type SingleName = Exclude<keyof Properties, "userProperties">;
type Row = readonly [id: number, type: ValueType, places: readonly PropertyPlace[], zero?: "not 0"];

const inMessage: readonly PropertyPlace[] = ["PUBLISH", "will"];
const rows: { readonly [Name in SingleName]: Row } = {
  payloadFormat: [0x01, "flag", inMessage],
  messageExpiryInterval: [0x02, "uint32", inMessage],
  contentType: [0x03, "text", inMessage],
  responseTopic: [0x08, "topic", inMessage],
  correlationData: [0x09, "binary", inMessage],
  subscriptionIdentifier: [0x0b, "varint", ["SUBSCRIBE", "PUBLISH"], "not 0"],
  sessionExpiryInterval: [0x11, "uint32", ["CONNECT", "DISCONNECT"]],
  assignedClientIdentifier: [0x12, "text", []],
  serverKeepAlive: [0x13, "uint16", []],
  authenticationMethod: [0x15, "text", ["CONNECT"]],
  authenticationData: [0x16, "binary", ["CONNECT"]],
  requestProblemInformation: [0x17, "flag", ["CONNECT"]],
  willDelayInterval: [0x18, "uint32", ["will"]],
  requestResponseInformation: [0x19, "flag", ["CONNECT"]],
  serverReference: [0x1c, "text", ["DISCONNECT"]],
  reasonString: [0x1f, "text", ["ack", "DISCONNECT"]],
  receiveMaximum: [0x21, "uint16", ["CONNECT"], "not 0"],
  topicAliasMaximum: [0x22, "uint16", ["CONNECT"]],
  topicAlias: [0x23, "uint16", ["PUBLISH"]],
  maximumPacketSize: [0x27, "uint32", ["CONNECT"], "not 0"],
};
const userPropertyId = 0x26;
const names = Object.keys(rows) as SingleName[];
const nameOfId: ReadonlyMap<number, SingleName> = new Map(names.map((name) => [rows[name][0], name]));

/** The most user properties in one packet. Each can take as little as five bytes there, but far more memory. */
export const userPropertiesMax = 1_000;

export const noProperties: Properties = {};

/** Reads an MQTT 5 property list: its length, and then the properties. */
export function readProperties(packet: PacketReader, place: PropertyPlace): Properties {
  const length = packet.varint();
  return length === 0 ? noProperties : readPropertyList(packet.section(length), place);
}

export function readPropertyList(reader: PacketReader, place: PropertyPlace): Properties {
  const properties: { [Name in SingleName]?: unknown } & { userProperties?: UserProperty[] } = {};
  while (reader.remaining > 0) {
    const id = reader.varint();
    if (id === userPropertyId) {
      properties.userProperties ??= [];
      if (properties.userProperties.push([reader.text("a property"), reader.text("a property")]) > userPropertiesMax)
        throw new PacketError(reasonCodes.quotaExceeded, `${place} has more than ${userPropertiesMax} user properties`);
      continue;
    }
    const name = nameOfId.get(id);
    if (name === undefined || !rows[name][2].includes(place))
      throw malformed(`property 0x${id.toString(16)} is not allowed in ${place}`);
    if (name in properties) throw protocolError(`${place} has ${name} twice`);
    const [, type, , zero] = rows[name];
    const value = readValue(reader, type, name);
    if (value === 0 && zero !== undefined) throw protocolError(`${name} must not be 0`);
    properties[name] = value;
  }
  return properties as Properties;
}

function readValue(reader: PacketReader, type: ValueType, name: string): number | string | Uint8Array {
  if (type === "flag") {
    const flag = reader.uint8();
    if (flag > 1) throw protocolError(`${name} must be 0 or 1, but is ${flag}`);
    return flag;
  }
  if (type === "topic") {
    const topic = reader.subject(name);
    if (!isTopicName(topic)) throw protocolError(`${name} is empty or has a wildcard`);
    return topic;
  }
  return type === "text" ? reader.text(name) : reader[type]();
}

/** Encodes MQTT 5 properties without their length, so that lists can be joined. Each value must fit its type. */
export function encodePropertyList(properties: Properties): Uint8Array {
  const writer = new ByteWriter();
  for (const name of names) {
    const value = properties[name];
    if (value === undefined) continue;
    const [id, type] = rows[name];
    writer.int8(id);
    if (typeof value === "string") writeBinary(writer, type === "topic" ? bytesOfSubject(value) : encodeUtf8(value));
    else if (typeof value !== "number") writeBinary(writer, value);
    else if (type === "flag") writer.int8(value);
    else if (type === "uint16") writer.int16(value);
    else if (type === "uint32") writer.int32(value);
    else writer.unsignedVarint(value);
  }
  for (const [name, value] of properties.userProperties ?? []) {
    writer.int8(userPropertyId);
    writeBinary(writer, encodeUtf8(name));
    writeBinary(writer, encodeUtf8(value));
  }
  return writer.toBytes();
}

export function writeBinary(writer: ByteWriter, bytes: Uint8Array): void {
  writer.int16(bytes.length);
  writer.raw(bytes);
}
