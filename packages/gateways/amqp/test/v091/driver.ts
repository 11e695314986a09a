// A raw client of AMQP 0-9-1. It publishes to `amq.topic` with confirms, and subscribes with exclusive queues.

import {
  type Driver,
  demand,
  type Login,
  type Message,
  RawClient,
  swapSeparator,
} from "../../../../../test/support/protocols/raw-client.ts";

const integer = (bytes: number) => (value: number) =>
  Array.from({ length: bytes }, (_, at) => String.fromCharCode(Math.floor(value / 256 ** (bytes - 1 - at)) % 256)).join(
    "",
  );
const [short, long, longLong] = [integer(2), integer(4), integer(8)];
const shortString = (text: string) => String.fromCharCode(text.length) + text;
const longString = (text: string) => long(text.length) + text;
const frame = (type: number, channel: number, payload: string) =>
  `${String.fromCharCode(type)}${short(channel)}${longString(payload)}\xce`;
const method = (channel: number, classId: number, methodId: number, ...fields: string[]) =>
  frame(1, channel, short(classId) + short(methodId) + fields.join(""));
const [ticket, noTable, lastQueue] = [short(0), long(0), shortString("")];
const frameMax = 131_072;

export function consumeFrame(queue: string, textArguments: Readonly<Record<string, string>>, noAck = false): string {
  const entries = Object.entries(textArguments).map(([name, text]) => `${shortString(name)}S${longString(text)}`);
  return method(
    1,
    60,
    20,
    ticket,
    shortString(queue),
    shortString(""),
    noAck ? "\x02" : "\0",
    longString(entries.join("")),
  );
}

/** A `basic.nack` that requeues every unacknowledged message. */
export const nackAllFrame: string = method(1, 60, 120, longLong(0), "\x03");

class Fields {
  #rest: string;

  constructor(bytes: string) {
    this.#rest = bytes;
  }

  get isDone(): boolean {
    return this.#rest === "";
  }

  take(count: number): string {
    demand(count <= this.#rest.length, "a field beyond its frame");
    const taken = this.#rest.slice(0, count);
    this.#rest = this.#rest.slice(count);
    return taken;
  }

  integer(bytes: number): number {
    return [...this.take(bytes)].reduce((value, char) => value * 256 + char.charCodeAt(0), 0);
  }

  string(lengthBytes: 1 | 4): string {
    return this.take(this.integer(lengthBytes));
  }

  /** Leaves each value encoded, but for its type and length. */
  table(): [string, string][] {
    const entries: [string, string][] = [];
    for (const table = new Fields(this.string(4)); !table.isDone;) {
      const [name, type] = [table.string(1), table.take(1)];
      const size = { V: 0, t: 1, l: 8, d: 8, T: 8 }[type];
      demand(size !== undefined || "SxAF".includes(type), "an unknown field type");
      entries.push([name, size === undefined ? table.string(4) : table.take(size)]);
    }
    return entries;
  }
}

class AmqpClient extends RawClient {
  #consumers = 0;
  #content: { message: Message; size: number | undefined } | undefined;

  publish(subject: string, payload: string): void {
    const routingKey = shortString(swapSeparator(subject, "."));
    const header = frame(2, 1, short(60) + short(0) + longLong(payload.length) + short(0));
    const body = payload === "" ? "" : frame(3, 1, payload);
    this.send(method(1, 60, 40, ticket, shortString("amq.topic"), routingKey, "\0") + header + body);
  }

  subscribe(filter: string): Promise<void> {
    const [exclusive, pattern] = ["\x04", shortString(swapSeparator(filter, "."))];
    this.send(method(1, 50, 10, ticket, shortString(""), exclusive, noTable));
    this.send(method(1, 50, 20, ticket, lastQueue, shortString("amq.topic"), pattern, "\0", noTable));
    return this.#consume();
  }

  override consumeQueue(name: string): Promise<void> {
    const durable = "\x02";
    this.send(method(1, 50, 10, ticket, shortString(name), durable, noTable));
    return this.#consume();
  }

  async #consume(): Promise<void> {
    const [consumers, noAck] = [this.#consumers, "\x02"];
    this.send(method(1, 60, 20, ticket, lastQueue, shortString(""), noAck, noTable));
    demand(await this.time.until(() => this.#consumers > consumers || this.isRejected), "no basic.consume-ok");
  }

  /** The node handles frames in order, so the whole handshake can leave at once. */
  protected sendLogin({ user, password = "", token, clientId }: Login): void {
    const properties = clientId === undefined ? "" : `${shortString("connection_name")}S${longString(clientId)}`;
    const isExternal = user === undefined && token === undefined;
    const response = isExternal ? "" : `\0${user ?? ""}\0${token ?? password}`;
    const mechanism = shortString(isExternal ? "EXTERNAL" : "PLAIN");
    this.send(
      [
        "AMQP\0\0\x09\x01",
        method(0, 10, 11, longString(properties), mechanism, longString(response), shortString("en_US")),
        method(0, 10, 31, short(1), long(frameMax), short(0)),
        method(0, 10, 40, shortString("/"), shortString(""), "\0"),
        method(1, 20, 10, shortString("")),
        method(1, 85, 10, "\0"),
      ].join(""),
    );
  }

  protected parse(input: string): number {
    // The node's response to another protocol's header.
    if (input.startsWith("A")) {
      demand("AMQP\0\0\x09\x01".startsWith(input), "a bad protocol header");
      return input.length < 8 ? 0 : 8;
    }
    if (input.length < 7) return 0;
    const length = 8 + new Fields(input.slice(3, 7)).integer(4);
    demand(length <= frameMax, "a frame above frame_max");
    if (input.length < length) return 0;
    demand(input[length - 1] === "\xce", "no frame end");
    const fields = new Fields(input.slice(7, length - 1));
    const content = this.#content;
    demand(
      input[0] === (content === undefined ? "\x01" : content.size === undefined ? "\x02" : "\x03"),
      "a stray frame",
    );
    if (content === undefined) this.#parseMethod(fields);
    else {
      if (content.size === undefined) this.#parseHeader(fields, content);
      else content.message = { ...content.message, payload: content.message.payload + fields.take(length - 8) };
      demand(fields.isDone && content.message.payload.length <= content.size!, "surplus content");
      if (content.message.payload.length === content.size) {
        this.messages.push(content.message);
        this.#content = undefined;
      }
    }
    return length;
  }

  #parseMethod(fields: Fields): void {
    const id = `${fields.integer(2)}.${fields.integer(2)}`;
    if (id === "10.50" || id === "20.40") this.errors.push(`${fields.integer(2)} ${fields.string(1)}`);
    else if (id === "60.120" || id === "60.30") this.errors.push(id === "60.120" ? "basic.nack" : "basic.cancel");
    else if (id === "85.11") this.isLoggedIn = true;
    else if (id === "60.21") this.#consumers += 1;
    else if (id === "60.80") {
      const [tag, isMultiple] = [fields.integer(8), fields.integer(1) === 1];
      demand(tag > this.acks, "a repeated confirm");
      this.acks = isMultiple && this.errors.length === 0 ? tag : this.acks + 1;
    } else if (id === "60.60") {
      const [, , , routingKey] = [fields.string(1), fields.take(9), fields.string(1), fields.string(1)];
      this.#content = { message: { subject: swapSeparator(routingKey, "."), payload: "" }, size: undefined };
    } else
      demand(["10.10", "10.30", "10.41", "10.51", "20.11", "20.41", "50.11", "50.21"].includes(id), `method ${id}`);
  }

  #parseHeader(fields: Fields, content: { message: Message; size: number | undefined }): void {
    demand(fields.integer(2) === 60 && fields.integer(2) === 0, "a bad content header");
    content.size = fields.integer(8);
    const flags = fields.integer(2);
    // The properties in order: a short string, the table, an octet, or a timestamp of 8 bytes.
    for (const [at, type] of [..."sst11ssss8ssss"].entries()) {
      if ((flags & (0x8000 >> at)) === 0) continue;
      if (type === "t") content.message = { ...content.message, headers: fields.table() };
      else fields.take(type === "s" ? fields.integer(1) : Number(type));
    }
  }
}

export const amqp091: Driver = {
  name: "amqp091",
  protocol: "amqp",
  separator: ".",
  features: ["acks", "errors", "exchanges", "headers", "tls", "tokens"],
  oversized: `\x03${short(1)}${long(200_000_000)}`,
  malformed: [
    frame(9, 0, ""),
    `${frame(8, 0, "").slice(0, -1)}\0`,
    frame(3, 1, "a body without a method"),
    method(1, 50, 10, ticket, "\x09short"),
    method(2, 60, 70, ticket, shortString("unopened"), "\0"),
  ],
  unsupported: { frame: method(1, 60, 40, ticket, shortString(""), shortString("immediate"), "\x02") },
  create: (time) => new AmqpClient(time),
};
