// Parses a client's operations: https://docs.nats.io/reference/reference-protocols/nats-protocol

import { readDecimal, readText } from "@varve/gateway";
import { FrameError } from "@varve/listener";
import type { Subject } from "@varve/model";
import { errorTexts } from "./errors.ts";
import { connectLineBytesMax, controlLineBytesMax } from "./limits.ts";

export interface Publish {
  readonly kind: "pub";
  readonly subject: Subject;
  readonly replyTo: Subject | undefined;
  /** The header block of HPUB. Like `payload`, a view of the input. */
  readonly headerBlock: Uint8Array | undefined;
  readonly payload: Uint8Array;
}

export interface Subscribe {
  readonly kind: "sub";
  readonly subject: Subject;
  readonly queue: string | undefined;
  readonly sid: string;
}

export interface Unsubscribe {
  readonly kind: "unsub";
  readonly sid: string;
  /** The `max_msgs` of an UNSUB: the subscription ends once it has had this many messages in all. */
  readonly messagesMax: number;
}

export type Operation =
  | Publish
  | Subscribe
  | Unsubscribe
  | { readonly kind: "connect"; readonly json: Uint8Array }
  | { readonly kind: "ping" | "pong" };

const cr = 0x0d;
const lf = 0x0a;

/** The start and end of each field of the line being parsed. No operation has more than five. */
const fields = new Int32Array(12);

/** Parses a NATS client's operations. A `FrameError` from it has the text for `-ERR` as its message. */
export class OperationParser {
  /** The size of the parsed operation, or the least size of an incomplete one. */
  frameBytes = 0;
  readonly #payloadBytesMax: number;
  #lastSubject: Subject = "";
  /** How many bytes of an incomplete line have already been searched for a line feed. */
  #searchedBytes = 0;

  constructor(payloadBytesMax: number) {
    this.#payloadBytesMax = payloadBytesMax;
  }

  /**
   * Parses the operation at `start`.
   * @returns undefined if it is incomplete. The next call must then pass it again.
   * @throws {FrameError}
   */
  parse(bytes: Uint8Array, start: number): Operation | undefined {
    const lineBytesMax = (bytes[start]! | 0x20) === 0x63 ? connectLineBytesMax : controlLineBytesMax;
    const searchEnd = Math.min(bytes.length, start + lineBytesMax);
    let feed = start + this.#searchedBytes;
    while (feed < searchEnd && bytes[feed] !== lf) feed += 1;
    if (feed - start === lineBytesMax) throw new FrameError(errorTexts.controlLine, "too-large");
    this.frameBytes = feed + 1 - start;
    this.#searchedBytes = feed === bytes.length ? feed - start : 0;
    if (feed === bytes.length) return undefined;
    const end = feed > start && bytes[feed - 1] === cr ? feed - 1 : feed;
    const count = splitFields(bytes, start, end);
    if (isName(bytes, count, "pub")) return this.#parsePublish(bytes, feed + 1, count, false);
    if (isName(bytes, count, "hpub")) return this.#parsePublish(bytes, feed + 1, count, true);
    if (isName(bytes, count, "ping")) return { kind: "ping" };
    if (isName(bytes, count, "pong")) return { kind: "pong" };
    if (isName(bytes, count, "sub")) {
      if (count !== 3 && count !== 4) throw new FrameError(errorTexts.parser);
      const queue = count === 4 ? field(bytes, 2) : undefined;
      return { kind: "sub", subject: field(bytes, 1), queue, sid: field(bytes, count - 1) };
    }
    if (isName(bytes, count, "unsub")) {
      if (count !== 2 && count !== 3) throw new FrameError(errorTexts.parser);
      return { kind: "unsub", sid: field(bytes, 1), messagesMax: count === 3 ? Math.max(0, decimal(bytes, 2)) : 0 };
    }
    // The JSON may follow without a space.
    if (startsWith(bytes, start, "connect")) return { kind: "connect", json: bytes.subarray(start + 7, end) };
    throw new FrameError(errorTexts.unknownOperation);
  }

  #parsePublish(bytes: Uint8Array, bodyStart: number, count: number, hasHeaders: boolean): Publish | undefined {
    const countMin = hasHeaders ? 4 : 3;
    if (count !== countMin && count !== countMin + 1) throw new FrameError(errorTexts.parser);
    const size = decimal(bytes, count - 1);
    const headerBytes = hasHeaders ? decimal(bytes, count - 2) : 0;
    if (headerBytes < 0 || headerBytes > size) throw new FrameError(errorTexts.parser);
    if (size > this.#payloadBytesMax) throw new FrameError(errorTexts.payload, "too-large");
    this.frameBytes += size + 2;
    const end = bodyStart + size;
    if (end + 2 > bytes.length) return undefined;
    if (bytes[end] !== cr || bytes[end + 1] !== lf) throw new FrameError(errorTexts.unknownOperation);
    this.#lastSubject = readText(bytes, fields[2]!, fields[3]!, this.#lastSubject);
    return {
      kind: "pub",
      subject: this.#lastSubject,
      replyTo: count > countMin ? field(bytes, 2) : undefined,
      headerBlock: headerBytes > 0 ? bytes.subarray(bodyStart, bodyStart + headerBytes) : undefined,
      payload: bytes.subarray(bodyStart + headerBytes, end),
    };
  }
}

/**
 * Splits an operation's line into the module's `fields` array.
 * @returns the number of fields, at most 6.
 */
function splitFields(bytes: Uint8Array, start: number, end: number): number {
  let count = 0;
  for (let at = start; at < end && 2 * count < fields.length; at += 1) {
    if (isSpace(bytes[at]!)) continue;
    fields[2 * count] = at;
    while (at < end && !isSpace(bytes[at]!)) at += 1;
    fields[2 * count + 1] = at;
    count += 1;
  }
  return count;
}

function isSpace(byte: number): boolean {
  return byte === 0x20 || byte === 0x09 || byte === cr;
}

function isName(bytes: Uint8Array, count: number, name: string): boolean {
  return count > 0 && fields[1]! - fields[0]! === name.length && startsWith(bytes, fields[0]!, name);
}

/**
 * Whether the line starts with an operation's name, ignoring case.
 * @param name is in lower case.
 */
function startsWith(bytes: Uint8Array, start: number, name: string): boolean {
  for (let at = 0; at < name.length; at += 1) if ((bytes[start + at]! | 0x20) !== name.charCodeAt(at)) return false;
  return true;
}

function field(bytes: Uint8Array, index: number): string {
  return readText(bytes, fields[2 * index]!, fields[2 * index + 1]!);
}

function decimal(bytes: Uint8Array, index: number): number {
  return readDecimal(bytes, fields[2 * index]!, fields[2 * index + 1]!);
}
