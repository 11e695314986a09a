// Parses commands and encodes replies: https://redis.io/docs/latest/develop/reference/protocol-spec/

import { allocateFrame, printable, readDecimal, readText, writeText } from "@varve/gateway";
import { FrameError } from "@varve/listener";
import { bytesOfSubject } from "@varve/model";
import { splitInline } from "./inline.ts";
import { argumentsMax, commandBytesMax, inlineBytesMax } from "./limits.ts";

const cr = 0x0d;
const lf = 0x0a;
const star = 0x2a;
const dollar = 0x24;
/** The longest RESP length line, with its type, sign, digits and CR LF. */
const lengthLineBytesMax = 20;
/** The size of the smallest encoded argument, `$0\r\n\r\n`. */
const argumentBytesMin = 6;

/** A command's name and arguments. Text has one character per byte. */
export interface Command {
  /** The number of the command's words, including its name. 0 for an empty line or array, which has no reply. */
  readonly length: number;
  /** The size of an argument, in bytes. */
  size(index: number): number;
  /**
   * Returns an argument as text.
   * @param likely is returned if it equals that text.
   */
  text(index: number, likely?: string): string;
  bytes(index: number): Uint8Array;
}

/** Parses one connection's RESP commands. It also serves as the `Command` that it parsed last. */
export class CommandParser implements Command {
  length = 0;
  /** The size of the parsed command, or the least size of an incomplete one. */
  frameBytes = 0;
  #source: Uint8Array | undefined;
  #start = 0;
  /** The start and end of each argument, relative to `#start`. */
  #bounds: number[] = [];
  /** Where the parsing of an incomplete array resumes, so that a long one is parsed only once. */
  #parsedBytes = 0;
  #missing = 0;

  /**
   * Parses the command at `start`. After an incomplete one, the next call must pass that command again.
   * @returns whether it is complete.
   * @throws {FrameError}
   */
  parse(bytes: Uint8Array, start: number): boolean {
    this.#source = bytes;
    this.#start = start;
    if (bytes[start] !== star) return this.#parseInline(bytes, start);
    let at = start + this.#parsedBytes;
    if (at === start) {
      const end = lineEnd(bytes, at, "multibulk");
      if (end < 0) return this.#needs(bytes.length - start + 1);
      const isNegative = bytes[at + 1] === 0x2d;
      const count = readDecimal(bytes, at + (isNegative ? 2 : 1), end);
      if (count < 0 || count > argumentsMax) throw new FrameError("invalid multibulk length");
      this.length = 0;
      this.#missing = isNegative ? 0 : count;
      at = end + 2;
    }
    for (; this.#missing > 0; this.#missing -= 1) {
      this.#parsedBytes = at - start;
      if (at < bytes.length && bytes[at] !== dollar)
        throw new FrameError(`expected '$', got '${printable(readText(bytes, at, at + 1), 1)}'`);
      const end = lineEnd(bytes, at, "bulk");
      if (end < 0) return this.#needs(Math.max(bytes.length + 1, at + argumentBytesMin) - start);
      const size = readDecimal(bytes, at + 1, end);
      if (size < 0) throw new FrameError("invalid bulk length");
      const next = end + 2 + size + 2;
      if (next - start > commandBytesMax) throw new FrameError("invalid bulk length", "too-large");
      if (next > bytes.length) return this.#needs(next - start);
      if (bytes[next - 2] !== cr || bytes[next - 1] !== lf) throw new FrameError("expected CRLF after a bulk string");
      this.#bounds[2 * this.length] = end + 2 - start;
      this.#bounds[2 * this.length + 1] = next - 2 - start;
      this.length += 1;
      at = next;
    }
    this.#parsedBytes = 0;
    this.frameBytes = at - start;
    return true;
  }

  /** Drops the reference to the last bytes, which an idle connection must not keep. */
  release(): void {
    this.#source = undefined;
    if (this.#parsedBytes === 0 && this.#bounds.length > 16) this.#bounds = [];
  }

  size(index: number): number {
    return this.#bounds[2 * index + 1]! - this.#bounds[2 * index]!;
  }

  text(index: number, likely?: string): string {
    const start = this.#start + this.#bounds[2 * index]!;
    return readText(this.#source!, start, start + this.size(index), likely);
  }

  bytes(index: number): Uint8Array {
    const start = this.#start + this.#bounds[2 * index]!;
    return this.#source!.subarray(start, start + this.size(index));
  }

  /** Copies the parsed command, so that it no longer refers to the input. */
  copy(): Command {
    const copy = new CommandParser();
    copy.length = this.length;
    copy.#bounds = this.#bounds.slice(0, 2 * this.length);
    copy.#source = new Uint8Array(this.#source!.subarray(this.#start, this.#start + (copy.#bounds.at(-1) ?? 0)));
    return copy;
  }

  #needs(frameBytes: number): false {
    this.frameBytes = frameBytes;
    return false;
  }

  #parseInline(bytes: Uint8Array, start: number): boolean {
    const end = bytes.indexOf(lf, start + this.#parsedBytes);
    const size = (end < 0 ? bytes.length : end) - start;
    if (size > inlineBytesMax) throw new FrameError("too big inline request", "too-large");
    this.#parsedBytes = end < 0 ? size : 0;
    if (end < 0) return this.#needs(size + 1);
    // A web page can put lines of its choice into a TLS handshake, whose first bytes include a NUL.
    if (bytes.subarray(start, end).includes(0)) throw new FrameError("binary data in an inline request; is this TLS?");
    const words = splitInline(readText(bytes, start, end));
    this.#source = bytesOfSubject(words.join(""));
    this.#start = 0;
    let at = 0;
    this.#bounds = words.flatMap((word) => {
      at += word.length;
      return [at - word.length, at];
    });
    this.length = words.length;
    this.frameBytes = size + 1;
    return true;
  }
}

/** The index of the CR that ends a length line, or -1 if the line is incomplete. */
function lineEnd(bytes: Uint8Array, start: number, kind: string): number {
  for (let at = start + 1; at + 1 < bytes.length; at += 1) {
    if (bytes[at] === cr && bytes[at + 1] === lf) return at;
    if (at - start > lengthLineBytesMax) throw new FrameError(`invalid ${kind} length`);
  }
  return -1;
}

export type RespVersion = 2 | 3;

/**
 * A reply to encode. A string is a bulk string with one character per byte. RESP2 sends the other forms as arrays
 * or bulk strings.
 */
export type Reply =
  | string
  | number
  | null
  | readonly Reply[]
  | { readonly status: string }
  | { readonly verbatim: string }
  | { readonly map: readonly (readonly [string, Reply])[] }
  | { readonly set: readonly Reply[] }
  | { readonly push: readonly Reply[] };

export function encodeReply(reply: Reply, version: RespVersion): Uint8Array {
  return bytesOfSubject(replyText(reply, version));
}

export function replyText(reply: Reply, version: RespVersion): string {
  const isResp3 = version === 3;
  const list = (type: string, items: readonly Reply[], count = items.length) =>
    `${type}${count}\r\n${items.map((item) => replyText(item, version)).join("")}`;
  if (reply === null) return isResp3 ? "_\r\n" : "$-1\r\n";
  if (typeof reply === "string") return `$${reply.length}\r\n${reply}\r\n`;
  if (typeof reply === "number") return `:${reply}\r\n`;
  if ("status" in reply) return `+${reply.status}\r\n`;
  if ("verbatim" in reply)
    return isResp3 ? `=${reply.verbatim.length + 4}\r\ntxt:${reply.verbatim}\r\n` : replyText(reply.verbatim, 2);
  if (isList(reply)) return list("*", reply);
  if ("set" in reply) return list(isResp3 ? "~" : "*", reply.set);
  if ("push" in reply) return list(isResp3 ? ">" : "*", reply.push);
  return isResp3 ? list("%", reply.map.flat(), reply.map.length) : list("*", reply.map.flat());
}

function isList(reply: Reply): reply is readonly Reply[] {
  return Array.isArray(reply);
}

/**
 * Encodes an error reply.
 * @param text starts with the error's code, such as ERR.
 */
export function encodeError(text: string): Uint8Array {
  return bytesOfSubject(`-${printable(text, 1_000)}\r\n`);
}

const smallIntegers = Array.from({ length: 64 }, (_, value) => encodeReply(value, 2));

export function encodeInteger(value: number): Uint8Array {
  return smallIntegers[value] ?? encodeReply(value, 2);
}

export function encodeArrayStart(length: number): Uint8Array {
  return bytesOfSubject(`*${length}\r\n`);
}

/** Encodes a bulk string, after any text that is already encoded. */
export function encodeBulk(before: string, value: Uint8Array): Uint8Array {
  const head = `$${value.length}\r\n`;
  const frame = allocateFrame(before.length + head.length + value.length + 2);
  frame.set(value, writeText(frame, writeText(frame, 0, before), head));
  writeText(frame, frame.length - 2, "\r\n");
  return frame;
}
