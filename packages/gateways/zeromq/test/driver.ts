// A raw PUB, SUB, PUSH or PULL peer of ZMTP 3.1, with the NULL or the PLAIN mechanism.

import { Buffer } from "node:buffer";
import { type Driver, demand, type Login, RawClient } from "../../../../test/support/protocols/raw-client.ts";

const [more, long, isCommand] = [1, 2, 4];
const greetingBytes = 64;
/** ZMTP confirms no subscription. */
const subscribeMs = 500;

const bytes = String.fromCharCode;
const uint32 = (value: number) => bytes(value >>> 24, (value >> 16) & 255, (value >> 8) & 255, value & 255);
const short = (text: string) => bytes(text.length) + text;
const frame = (flags: number, body: string) =>
  body.length < 256 ? bytes(flags) + short(body) : bytes(flags | long) + uint32(0) + uint32(body.length) + body;
const command = (name: string, body: string) => frame(isCommand, short(name) + body);
const metadata = (type: string) => short("Socket-Type") + uint32(type.length) + type;
const greeting = (mechanism: string) => `\xff${"\0".repeat(8)}\x7f\x03\x01${mechanism}`.padEnd(greetingBytes, "\0");

class ZeromqClient extends RawClient {
  #isGreeted = false;
  #socketType = "PUB";
  #parts: string[] = [];

  publish(subject: string, payload: string): void {
    this.send(frame(more, subject) + frame(0, payload));
  }

  async subscribe(filter: string): Promise<void> {
    this.send(command("SUBSCRIBE", filter.replace(/#$/, "")));
    await this.time.until(() => this.isClosed, subscribeMs);
  }

  protected sendLogin({ user, password = "", isSubscriber, isPipeline }: Login): void {
    this.#socketType = isPipeline ? (isSubscriber ? "PULL" : "PUSH") : isSubscriber ? "SUB" : "PUB";
    if (user === undefined) this.send(greeting("NULL") + command("READY", metadata(this.#socketType)));
    else this.send(greeting("PLAIN") + command("HELLO", short(user) + short(password)));
  }

  protected parse(input: string): number {
    if (!this.#isGreeted) {
      if (input.length < greetingBytes) return 0;
      demand(input[0] === "\xff" && input.startsWith("\x7f\x03", 9), "a bad greeting");
      this.#isGreeted = true;
      return greetingBytes;
    }
    const flags = input.charCodeAt(0);
    demand(flags < 8 && (flags & (isCommand | more)) !== (isCommand | more), "reserved flags");
    const start = flags & long ? 9 : 2;
    if (input.length < start) return 0;
    const end = start + (flags & long ? Buffer.from(input.slice(5, 9), "latin1").readUInt32BE() : input.charCodeAt(1));
    if (input.length < end) return 0;
    const body = input.slice(start, end);
    if (flags & isCommand) this.#obey(body.slice(1, 1 + body.charCodeAt(0)), body.slice(1 + body.charCodeAt(0)));
    else if (this.#socketType === "SUB" || this.#socketType === "PULL") this.#collect(body, (flags & more) === 0);
    return end;
  }

  #obey(name: string, body: string): void {
    if (name === "WELCOME") this.send(command("INITIATE", metadata(this.#socketType)));
    else if (name === "READY") this.isLoggedIn = true;
    else if (name === "PING") this.send(command("PONG", body.slice(2)));
    else if (name === "ERROR") {
      demand(body.length === 1 + body.charCodeAt(0), "a reason of another length");
      this.errors.push(body.slice(1));
    } else demand(name === "SUBSCRIBE" || name === "PONG", "an unknown command");
  }

  #collect(part: string, isLast: boolean): void {
    this.#parts.push(part);
    if (!isLast) return;
    this.messages.push({ subject: this.#parts[0]!, payload: part });
    this.#parts = [];
  }
}

export const zeromq: Driver = {
  name: "zeromq",
  protocol: "zeromq",
  separator: "/",
  features: [],
  oversized: bytes(long) + uint32(0) + uint32(200_000_000),
  // Reserved flags, a command in several frames, and a command whose name is past its end.
  malformed: ["\xf0\0", frame(isCommand | more, short("PING")), frame(isCommand, "\x09A")],
  unsupported: { frame: greeting("CURVE"), isHandshake: true },
  create: (time) => new ZeromqClient(time),
};
