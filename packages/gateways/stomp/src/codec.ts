// Reads and writes frames. Source: the STOMP 1.0, 1.1 and 1.2 specifications.

import { allocateFrame, printable, readText, writeText } from "@varve/gateway";
import { FrameError } from "@varve/listener";
import { decodeUtf8Strictly, encodeUtf8 } from "@varve/model";
import { stompHeadBytesMax, stompHeadersMax } from "./limits.ts";

export type Version = "1.0" | "1.1" | "1.2";

// biome-ignore format: keeps the list compact
export const commands = [
  "SEND", "ACK", "NACK", "SUBSCRIBE", "UNSUBSCRIBE", "BEGIN", "COMMIT", "ABORT", "CONNECT", "STOMP", "DISCONNECT",
] as const;

/** A frame's headers, in order. The first of a repeated header counts. */
export type Headers = ReadonlyMap<string, string>;

export interface Frame {
  readonly command: (typeof commands)[number];
  readonly headers: Headers;
  /** The frame's body, as a view of the input. */
  readonly body: Uint8Array;
}

interface Head extends Omit<Frame, "body"> {
  readonly bytes: number;
  readonly contentLength: number | undefined;
}

const lineFeed = 0x0a;
const carriageReturn = 0x0d;
const commandBytesMax = "UNSUBSCRIBE\r".length;
const sharedHeadBytesMax = 1_024;
const unescapes: Record<string, string> = { "\\n": "\n", "\\r": "\r", "\\c": ":", "\\\\": "\\" };
const escapes: Record<string, string> = { "\n": "\\n", "\r": "\\r", ":": "\\c", "\\": "\\\\" };

/** Skips heart-beats. @returns where the next frame starts. */
export function skipLineEnds(bytes: Uint8Array, from: number): number {
  let at = from;
  while (bytes[at] === lineFeed || bytes[at] === carriageReturn) at += 1;
  return at;
}

/** Parses STOMP frames. It looks at each byte once, however the input is split. */
export class FrameParser {
  version: Version = "1.0";
  /** The size of the frame that `parse` returned, or the least size of the incomplete one. */
  frameBytes = 0;
  readonly #bodyBytesMax: number;
  /** The command of the incomplete frame. */
  #command: Frame["command"] | undefined;
  #head: Head | undefined;
  #scannedBytes = 0;

  constructor(bodyBytesMax: number) {
    this.#bodyBytesMax = bodyBytesMax;
  }

  /**
   * Parses the frame at `start`.
   * @returns undefined if it is incomplete; pass it again with more bytes.
   * @throws {FrameError}
   */
  parse(bytes: Uint8Array, start: number): Frame | undefined {
    this.frameBytes = bytes.length - start + 1;
    this.#command ??= commandAt(bytes, start);
    this.#head ??= this.#command && this.#parseHead(this.#command, bytes, start);
    if (this.#head === undefined) return undefined;
    const { command, headers, contentLength } = this.#head;
    const bodyStart = start + this.#head.bytes;
    let end = contentLength === undefined ? bytes.indexOf(0, start + this.#scannedBytes) : bodyStart + contentLength;
    if (end < 0) end = bytes.length;
    if (end - bodyStart > this.#bodyBytesMax)
      throw new FrameError(`a body exceeds the limit of ${this.#bodyBytesMax} bytes`, "too-large");
    this.frameBytes = end + 1 - start;
    this.#scannedBytes = end - start;
    if (end >= bytes.length) return undefined;
    if (bytes[end] !== 0) throw new FrameError("a body is longer than its content-length");
    this.#command = this.#head = undefined;
    this.#scannedBytes = 0;
    return { command, headers, body: bytes.subarray(bodyStart, end) };
  }

  #parseHead(command: Frame["command"], bytes: Uint8Array, start: number): Head | undefined {
    const limit = Math.min(bytes.length, start + stompHeadBytesMax);
    for (let at = start + this.#scannedBytes; at < limit; at += 1) {
      const byte = bytes[at];
      if (byte === 0) throw new FrameError(`a ${command} frame ends before the empty line after its headers`);
      if (byte !== lineFeed || bytes[bytes[at - 1] === carriageReturn ? at - 2 : at - 1] !== lineFeed) continue;
      this.#scannedBytes = at + 1 - start;
      const headers = parseHeaders(bytes.subarray(start, at), this.version);
      return { command, headers, bytes: this.#scannedBytes, contentLength: contentLengthOf(headers) };
    }
    this.#scannedBytes = limit - start;
    if (this.#scannedBytes < stompHeadBytesMax) return undefined;
    throw new FrameError(`a frame's headers exceed the limit of ${stompHeadBytesMax} bytes`, "too-large");
  }
}

function commandAt(bytes: Uint8Array, start: number): Frame["command"] | undefined {
  const limit = Math.min(bytes.length, start + commandBytesMax + 1);
  let end = start;
  while (end < limit && bytes[end] !== lineFeed && bytes[end] !== 0) end += 1;
  if (end === bytes.length) return undefined;
  const text = readText(bytes, start, bytes[end - 1] === carriageReturn ? end - 1 : end, "SEND");
  const command = commands.find((known) => known === text);
  if (command === undefined) throw new FrameError(`"${printable(text, commandBytesMax)}" is not a STOMP command`);
  return command;
}

/** Parses a frame's headers. CONNECT is read as 1.0, which has no escapes. */
function parseHeaders(head: Uint8Array, version: Version): Headers {
  let lines: string[];
  try {
    lines = linesOf(head, stompHeadersMax + 3);
  } catch {
    throw new FrameError("a header is not UTF-8");
  }
  if (lines.length > stompHeadersMax + 2)
    throw new FrameError(`a frame has more than ${stompHeadersMax} headers`, "too-large");
  const headers = new Map<string, string>();
  for (let at = 1; at < lines.length - 1; at += 1) {
    const line = lines[at]!;
    const colon = line.indexOf(":");
    if (colon < 1) throw new FrameError(`the header line "${printable(line, 40)}" is not NAME:VALUE`);
    let name = line.slice(0, colon);
    let value = line.slice(colon + 1, line.endsWith("\r") ? -1 : undefined);
    if (version !== "1.0" && line.includes("\\")) [name, value] = [unescaped(name), unescaped(value)];
    if (!headers.has(name)) headers.set(name, value);
  }
  return headers;
}

/**
 * Splits a frame's head into lines. A substring keeps its whole string in memory, so a long head is decoded line
 * by line.
 */
function linesOf(head: Uint8Array, countMax: number): string[] {
  if (head.length <= sharedHeadBytesMax) return decodeUtf8Strictly(head).split("\n", countMax);
  const lines: string[] = [];
  for (let start = 0; start <= head.length && lines.length < countMax;) {
    const found = head.indexOf(lineFeed, start);
    const end = found < 0 ? head.length : found;
    lines.push(decodeUtf8Strictly(head.subarray(start, end)));
    start = end + 1;
  }
  return lines;
}

function unescaped(text: string): string {
  return text.replace(/\\.?/gs, (sequence) => {
    const char = unescapes[sequence];
    if (char === undefined) throw new FrameError(`a header has the undefined escape ${printable(sequence, 2)}`);
    return char;
  });
}

function contentLengthOf(headers: Headers): number | undefined {
  const text = headers.get("content-length")?.trim();
  if (text === undefined) return undefined;
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new FrameError(`content-length is "${printable(text, 20)}", not a number of bytes`);
}

/** Trims a frame's header values. STOMP 1.0 clients may put spaces around them, as its specification's examples do. */
export function trimmed(frame: Frame): Frame {
  return { ...frame, headers: new Map(Array.from(frame.headers, ([name, value]) => [name, value.trim()])) };
}

/**
 * Returns a header value with the characters replaced that this STOMP version cannot carry. It is for headers that
 * must not be omitted.
 */
export function expressible(value: string, version: Version): string {
  return value.replace(version === "1.0" ? /[\0\r\n]/g : /\0/g, "\ufffd");
}

/**
 * Encodes a frame, without the headers that this version cannot express. A body, even an empty one, gets a
 * `content-length`.
 */
export function encodeFrame(
  command: string,
  headers: Iterable<readonly [name: string, value: string]>,
  version: Version,
  body?: Uint8Array,
): Uint8Array {
  let head = body === undefined ? `${command}\n` : `${command}\ncontent-length:${body.length}\n`;
  for (const [name, value] of headers) head += headerLine(name, value, version);
  head += "\n";
  const encoded = /[^\n -~]/.test(head) ? encodeUtf8(head) : undefined;
  const headBytes = (encoded ?? head).length;
  const frame = allocateFrame(headBytes + (body?.length ?? 0) + 1);
  if (encoded === undefined) writeText(frame, 0, head);
  else frame.set(encoded);
  if (body !== undefined) frame.set(body, headBytes);
  return frame;
}

function headerLine(name: string, value: string, version: Version): string {
  const special = /[\0\r\n:\\]/;
  if (name === "") return "";
  if (!special.test(name) && !special.test(value)) return `${name}:${value}\n`;
  if (name.includes("\0") || value.includes("\0")) return "";
  if (version === "1.0") return /[\r\n:]/.test(name) || /[\r\n]/.test(value) ? "" : `${name}:${value}\n`;
  // 1.1 has no escape for a carriage return, which many parsers would drop from a name.
  if (version === "1.1" && name.includes("\r")) return "";
  const escaped = (text: string) =>
    text.replace(version === "1.1" ? /[\n:\\]/g : /[\r\n:\\]/g, (char) => escapes[char]!);
  return `${escaped(name)}:${escaped(value)}\n`;
}
