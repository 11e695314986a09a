// A raw client of AMQP 1.0. It publishes to topics through the anonymous relay, and subscribes with settled links.

import {
  type Driver,
  demand,
  type Login,
  RawClient,
  swapSeparator,
} from "../../../../../test/support/protocols/raw-client.ts";

/** A string is itself, and every other type is tagged or already encoded. */
export type Item = null | boolean | number | string | Item[] | { readonly encoded: string };
/** Maps are lists of keys and values. Binary, floats and the like are their bytes. */
export type Parsed = null | boolean | number | string | Parsed[] | Composite;

export interface Composite {
  readonly code: number;
  readonly value: Parsed;
}

export interface ReceivedFrame {
  readonly name: string;
  readonly channel: number;
  readonly fields: readonly Parsed[];
}

const performatives = ["open", "begin", "attach", "flow", "transfer", "disposition", "detach", "end", "close"] as const;
const saslFrames = ["mechanisms", "init", "challenge", "response", "outcome"] as const;
type FrameName = (typeof performatives)[number] | (typeof saslFrames)[number];

export const [amqpHeader, saslHeader] = ["AMQP\0\x01\0\0", "AMQP\x03\x01\0\0"];
const frameBytesMax = 65_536;
const uint = (value: number) => String.fromCharCode(...[24, 16, 8, 0].map((shift) => (value >>> shift) & 0xff));
const sized = (format: string, content: string) => ({ encoded: format + uint(content.length) + content });
export const binary = (bytes: string) => sized("\xb0", bytes);
export const symbol = (text: string) => sized("\xb3", text);
export const ubyte = (value: number) => ({ encoded: `\x50${String.fromCharCode(value)}` });
export const map = (keysAndValues: Item[]) =>
  sized("\xd1", uint(keysAndValues.length) + keysAndValues.map(encode).join(""));
export const described = (code: number, value: Item) => ({
  encoded: `\0\x53${String.fromCharCode(code)}${encode(value)}`,
});

function encode(item: Item): string {
  if (item === null) return "\x40";
  if (typeof item === "boolean") return item ? "\x41" : "\x42";
  if (typeof item === "number") return `\x70${uint(item)}`;
  if (typeof item === "string") return sized("\xb1", item).encoded;
  return Array.isArray(item) ? sized("\xd0", uint(item.length) + item.map(encode).join("")).encoded : item.encoded;
}

export function frame(name: FrameName, fields: Item[], payload = "", channel = 0): string {
  const saslIndex = (saslFrames as readonly string[]).indexOf(name);
  const code = saslIndex < 0 ? 0x10 + (performatives as readonly string[]).indexOf(name) : 0x40 + saslIndex;
  const body = described(code, fields).encoded + payload;
  return `${uint(8 + body.length)}\x02${saslIndex < 0 ? "\0" : "\x01"}${uint(channel).slice(2)}${body}`;
}

class Reader {
  #rest: string;

  constructor(bytes: string) {
    this.#rest = bytes;
  }

  get rest(): string {
    return this.#rest;
  }

  value(format: number = this.#integer(1)): Parsed {
    if (format === 0) return { code: this.value() as number, value: this.value() };
    if (format <= 0x45) return [null, true, false, 0, 0, []][format - 0x40] as Parsed;
    if (format < 0xa0) {
      const width = 2 ** ((format >> 4) - 5);
      return width > 8 || format === 0x82 ? this.#take(width) : this.#integer(width);
    }
    const sizeBytes = format & 0x10 ? 4 : 1;
    const content = this.#take(this.#integer(sizeBytes));
    if ((format & 0xef) === 0xa1) decodeURIComponent(escape(content));
    if ((format & 0xef) === 0xa3) demand(!/[\x80-\xff]/.test(content), "a symbol that is not ASCII");
    if (format < 0xc0) return content;
    const inner = new Reader(content);
    const length = inner.#integer(sizeBytes);
    const itemFormat = format >= 0xe0 ? inner.#integer(1) : undefined;
    const items = Array.from({ length }, () => inner.value(itemFormat));
    demand(inner.rest === "", "a compound value of another size");
    return items;
  }

  #take(count: number): string {
    demand(count <= this.#rest.length, "a value beyond its frame");
    const taken = this.#rest.slice(0, count);
    this.#rest = this.#rest.slice(count);
    return taken;
  }

  #integer(bytes: number): number {
    return integerOf(this.#take(bytes));
  }
}

function integerOf(bytes: string): number {
  return [...bytes].reduce((value, char) => value * 256 + char.charCodeAt(0), 0);
}

export function fieldsOf(composite: Parsed | undefined): Parsed[] {
  return ((composite as Composite | null | undefined)?.value ?? []) as Parsed[];
}

export class Amqp10Client extends RawClient {
  readonly frames: ReceivedFrame[] = [];
  /** Each message's sections, by their codes. */
  readonly sections: Map<number, Parsed>[] = [];
  heartbeats = 0;
  /** For its open frame. */
  openFields: Item[] = [null, frameBytesMax];
  incomingWindow = 0x7fff_ffff;
  #deliveries = 0;
  #lastHandle = 0;
  #partial = "";

  publish(subject: string, payload: string): void {
    const properties = described(0x73, [null, null, `/topic/${swapSeparator(subject, ".")}`]);
    this.transfer(0, properties.encoded + described(0x75, binary(payload)).encoded);
  }

  /** Starts a delivery. @param rest the fields from `settled` on. @returns its id. */
  transfer(handle: number, payload: string, rest: Item[] = []): number {
    const id = this.#deliveries++;
    this.send(frame("transfer", [handle, id, binary(uint(id)), 0, ...rest], payload));
    return id;
  }

  subscribe(filter: string): Promise<void> {
    return this.consumeQueue(`/topic/${swapSeparator(filter, ".")}`);
  }

  override async consumeQueue(address: string): Promise<void> {
    this.grant(await this.attach(true, described(0x28, [address]), 1), 0, 0x7fff_ffff);
  }

  /** @returns the link's handle, once the node has responded. */
  async attach(isReceiver: boolean, terminus: Item, senderSettleMode = 0, properties?: Item): Promise<number> {
    const handle = ++this.#lastHandle;
    const termini = isReceiver ? [terminus, described(0x29, [])] : [described(0x28, []), terminus];
    const start = [`link ${handle}`, handle, isReceiver, ubyte(senderSettleMode), null];
    this.send(
      frame("attach", [...start, ...termini, null, null, 0, ...(properties ? [null, null, null, properties] : [])]),
    );
    const responds = ({ name, fields }: ReceivedFrame) =>
      name === "attach"
        ? fields[1] === handle && fields[isReceiver ? 5 : 6]
        : name === "detach" && fields[0] === handle;
    demand(await this.time.until(() => this.frames.some(responds) || this.isClosed), "no attach");
    return handle;
  }

  grant(handle: number, deliveryCount: number, credit: number, isDrain = false): void {
    const session = [this.named("transfer").length, this.incomingWindow, this.#deliveries, 0x7fff_ffff];
    this.send(frame("flow", [...session, handle, deliveryCount, credit, null, isDrain]));
  }

  named(name: FrameName): ReceivedFrame[] {
    return this.frames.filter((one) => one.name === name);
  }

  /** The node handles frames in order, so the whole handshake can leave at once. */
  protected sendLogin({ user, password = "", token, clientId = "" }: Login): void {
    const isAnonymous = user === undefined && token === undefined;
    const init = isAnonymous
      ? [symbol("ANONYMOUS")]
      : [symbol("PLAIN"), binary(`\0${user ?? ""}\0${token ?? password}`)];
    this.send(
      [
        saslHeader,
        frame("init", init),
        amqpHeader,
        frame("open", [clientId, ...this.openFields]),
        frame("begin", [null, 0, this.incomingWindow, 0x7fff_ffff]),
        frame("attach", ["relay", 0, false, null, null, described(0x28, []), described(0x29, []), null, null, 0]),
      ].join(""),
    );
  }

  protected parse(input: string): number {
    if (input.length < 8) return 0;
    if (input.startsWith("A")) {
      // The last is the node's response to another protocol's header.
      demand([amqpHeader, saslHeader, "AMQP\0\0\x09\x01"].includes(input.slice(0, 8)), "a bad protocol header");
      return 8;
    }
    const length = integerOf(input.slice(0, 4));
    demand(length >= 8 && length <= (this.openFields[1] as number) && input[4] === "\x02", "a bad frame header");
    if (input.length < length) return 0;
    if (length === 8) {
      this.heartbeats += 1;
      return length;
    }
    const reader = new Reader(input.slice(8, length));
    const performative = reader.value() as Composite;
    const name = input[5] === "\x01" ? saslFrames[performative.code - 0x40] : performatives[performative.code - 0x10];
    demand(name !== undefined && (name === "transfer" || reader.rest === ""), "an unknown frame");
    demand(this.frames.at(-1)?.name !== "close", "a frame after close");
    const fields = fieldsOf(performative);
    this.frames.push({ name, channel: integerOf(input.slice(6, 8)), fields });
    this.#handle(name, fields, reader.rest);
    return length;
  }

  #handle(name: FrameName, fields: readonly Parsed[], payload: string): void {
    const fail = (error: Parsed | undefined) => error && this.errors.push(fieldsOf(error).join(" "));
    if (name === "outcome" && fields[0] !== 0) this.errors.push(`SASL outcome ${fields[0]}`);
    else if (name === "flow" && fields[4] === 0) this.isLoggedIn = true;
    else if (name === "detach") fail(fields[2]);
    else if (name === "end" || name === "close") fail(fields[0]);
    else if (name === "disposition" && fields[0] === true) {
      const [, first, last, , state] = fields as [boolean, number, number | null, boolean, Composite];
      if (state.code === 0x24) this.acks += (last ?? first) - first + 1;
      else if (state.code === 0x25) fail(fieldsOf(state)[0]);
    } else if (name === "transfer") {
      this.#partial += payload;
      if (fields[5] === true) return;
      this.#parseMessage(new Reader(this.#partial));
      this.#partial = "";
    }
  }

  #parseMessage(reader: Reader): void {
    const sections = new Map<number, Parsed>();
    for (let previous = 0x6f; reader.rest !== "";) {
      const { code, value } = reader.value() as Composite;
      demand(code > previous && code <= 0x78, "a section out of order");
      previous = code;
      sections.set(code, value);
    }
    const to = ((sections.get(0x73) as Parsed[] | undefined)?.[2] ?? "") as string;
    const items = (sections.get(0x74) ?? []) as string[];
    this.sections.push(sections);
    this.messages.push({
      subject: swapSeparator(to.replace(/^\/topic\//, ""), "."),
      payload: (sections.get(0x75) ?? sections.get(0x77)) as string,
      headers: items.flatMap((key, at) => (at % 2 === 0 ? [[key, items[at + 1]!] as const] : [])),
    });
  }
}

export const amqp10: Driver = {
  name: "amqp10",
  protocol: "amqp",
  separator: ".",
  features: ["acks", "errors", "exchanges", "headers", "tls", "tokens"],
  oversized: `${uint(200_000_000)}\x02\0\0\0`,
  malformed: [
    `${uint(8)}\x01\0\0\0`,
    `${uint(12)}\x02\0\0\0\0\x53\x13\xff`,
    frame("flow", ["text", "for numbers"]),
    frame("flow", [0, 1, 0, 1], "", 7),
    frame("open", ["again"]),
  ],
  unsupported: {
    frame: frame("transfer", [0, 0, binary("tag"), 0x8001_3700], described(0x75, binary("a batch")).encoded),
  },
  create: (time) => new Amqp10Client(time),
};
