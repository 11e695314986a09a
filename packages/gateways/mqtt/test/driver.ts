// A raw client of MQTT 3.1.1 and 5, with QoS 1.

import { Buffer, isUtf8 } from "node:buffer";
import {
  type Driver,
  demand,
  type Login,
  RawClient,
  type Time,
} from "../../../../test/support/protocols/raw-client.ts";

const bytes = String.fromCharCode;
const uint16 = (value: number) => bytes(value >> 8, value & 255);
const field = (text: string) => uint16(text.length) + text;
const varint = (value: number): string =>
  value < 128 ? bytes(value) : bytes(128 | (value & 127)) + varint(value >> 7);
const packet = (first: number, body: string) => bytes(first) + varint(body.length) + body;

class Reader {
  rest: string;

  constructor(rest: string) {
    this.rest = rest;
  }

  take(length: number): string {
    demand(length <= this.rest.length, "a field past the end");
    const taken = this.rest.slice(0, length);
    this.rest = this.rest.slice(length);
    return taken;
  }

  byte(): number {
    return this.take(1).charCodeAt(0);
  }

  varint(): number {
    const byte = this.byte();
    return byte < 128 ? byte : byte - 128 + 128 * this.varint();
  }

  binary(): string {
    return this.take(256 * this.byte() + this.byte());
  }

  text(): string {
    const text = this.binary();
    demand(isUtf8(Buffer.from(text, "latin1")) && !text.includes("\0"), "a string that is not UTF-8, or has U+0000");
    return text;
  }

  topic(): string {
    const topic = this.text();
    demand(/^[^+#]+$/.test(topic), "a topic that is empty or has a wildcard");
    return topic;
  }

  /** Reads the properties of a PUBLISH. @returns the user properties. */
  properties(): [string, string][] {
    const block = new Reader(this.take(this.varint()));
    const pairs: [string, string][] = [];
    while (block.rest !== "") {
      const id = block.byte();
      if (id === 38) pairs.push([block.text(), block.text()]);
      else if (id === 1 || id === 2) block.take(id === 1 ? 1 : 4);
      else if (id === 3) block.text();
      else if (id === 8) block.topic();
      else if (id === 9) block.binary();
      else demand(false, `the property ${id}`);
    }
    return pairs;
  }
}

export class MqttClient extends RawClient {
  isSessionPresent = false;
  readonly #isV5: boolean;
  /** An empty list of properties. */
  readonly #none: string;
  #lastId = 0;
  #subacks = 0;

  constructor(time: Time, version: 4 | 5) {
    super(time);
    this.#isV5 = version === 5;
    this.#none = this.#isV5 ? "\0" : "";
  }

  publish(subject: string, payload: string, { isRetained = false, responseTopic = "" } = {}): void {
    const properties =
      responseTopic === "" ? this.#none : `${String.fromCharCode(3 + responseTopic.length)}\x08${field(responseTopic)}`;
    this.send(packet(isRetained ? 0x33 : 0x32, field(subject) + uint16(++this.#lastId) + properties + payload));
  }

  async subscribe(filter: string, group?: string): Promise<void> {
    const before = this.#subacks;
    const named = group === undefined ? filter : `$share/${group}/${filter}`;
    this.send(packet(0x82, `${uint16(++this.#lastId)}${this.#none}${field(named)}\x01`));
    demand(await this.time.until(() => this.#subacks > before || this.isClosed), "no SUBACK");
  }

  protected sendLogin({ user, password, clientId = "", will, isPersistent }: Login): void {
    const flags =
      (isPersistent ? 0 : 0x02) |
      (will ? 0x0c : 0) |
      (user === undefined ? 0 : 0x80) |
      (password === undefined ? 0 : 0x40);
    const properties = isPersistent && this.#isV5 ? "\x05\x11\xff\xff\xff\xff" : this.#none;
    const header = field("MQTT") + bytes(this.#isV5 ? 5 : 4, flags) + uint16(0) + properties;
    const last = will ? this.#none + field(will.subject) + field(will.payload) : "";
    const login = [user, password].map((text) => (text === undefined ? "" : field(text))).join("");
    this.send(packet(0x10, header + field(clientId) + last + login));
  }

  protected parse(input: string): number {
    const headerLength = 2 + Array.from(input.slice(1, 5)).findIndex((char) => char < "\x80");
    if (headerLength === 1) return 0;
    const end = headerLength + new Reader(input.slice(1, headerLength)).varint();
    if (input.length < end) return 0;
    const first = input.charCodeAt(0);
    const body = new Reader(input.slice(headerLength, end));
    if (first >> 4 === 3) this.#receive(first, body);
    else if (first === 0x20) {
      this.isSessionPresent = body.byte() === 1;
      const code = body.byte();
      if (code === 0) this.isLoggedIn = true;
      else this.#fail("CONNACK", code);
    } else if (first === 0x40) {
      const code = body.rest.charCodeAt(2) || 0;
      if (code < 0x80) this.acks += 1;
      else this.#fail("PUBACK", code);
    } else if (first === 0x90) {
      const code = input.charCodeAt(end - 1);
      if (code >= 0x80) this.#fail("SUBACK", code);
      this.#subacks += 1;
    } else if (first === 0xe0 && this.#isV5) this.#fail("DISCONNECT", body.rest.charCodeAt(0) || 0);
    else demand([0x50, 0x62, 0x70, 0xb0, 0xd0].includes(first), "an unexpected packet type");
    return end;
  }

  #receive(first: number, body: Reader): void {
    const subject = body.topic();
    const id = (first & 6) === 0 ? undefined : body.take(2);
    const headers = this.#isV5 ? body.properties() : [];
    this.messages.push({ subject, payload: body.rest, headers });
    if (id !== undefined) this.send(packet(0x40, id));
  }

  #fail(type: string, code: number): void {
    this.errors.push(`${type} 0x${code.toString(16)}`);
  }
}

const common = {
  protocol: "mqtt",
  separator: "/",
  oversized: `\x30${varint(200_000_000)}`,
  // A fifth length byte, a reserved type, QoS 3, and a topic past the packet's end.
  malformed: ["\x30\xff\xff\xff\xff\x01", "\0\0", packet(0x36, `${field("a")}\0\x01\0`), packet(0x30, "\0\x09a")],
} as const;

export const mqtt5: Driver = {
  ...common,
  name: "mqtt5",
  features: ["acks", "errors", "groups", "headers", "tls"],
  // AUTH, without an authentication method in CONNECT.
  unsupported: { frame: packet(0xf0, "\x19\0") },
  create: (time) => new MqttClient(time, 5),
};

export const mqtt311: Driver = {
  ...common,
  name: "mqtt311",
  features: ["acks", "groups", "tls"],
  unsupported: { frame: packet(0x10, `${field("MQTT")}\x06\x02\0\0${field("a")}`), isHandshake: true },
  create: (time) => new MqttClient(time, 4),
};
