// Validates JSON in UTF-8 bytes without building values, so that a record's value can be stored as
// the bytes in which it arrived. Source: RFC 8259.

import { ClusterError, decodeUtf8 } from "@varve/model";
import { jsonDepthMax } from "../limits.ts";

// biome-ignore format: keeps the list compact
export const ascii = {
  lineFeed: 10, quote: 34, plus: 43, comma: 44, minus: 45, dot: 46, zero: 48, colon: 58,
  openBracket: 91, backslash: 92, closeBracket: 93, openBrace: 123, closeBrace: 125,
} as const;
const {
  lineFeed,
  quote,
  plus,
  comma,
  minus,
  dot,
  zero,
  colon,
  openBracket,
  backslash,
  closeBracket,
  openBrace,
  closeBrace,
} = ascii;

/** What `peek` returns after the last byte. */
export const endOfInput = -1;

const literals = ["true", "false", "null"];
const singleEscapes = '"\\/bfnrt';

/**
 * Validates and skips JSON tokens in UTF-8 bytes. Every method throws a `ClusterError` with the code
 * INVALID_REQUEST at invalid input.
 */
export class JsonScanner {
  /** The position of the next byte. */
  at = 0;
  /** The number of line feeds seen between tokens so far. */
  lineFeeds = 0;
  /** The number of backslash escapes seen so far. */
  escapes = 0;
  readonly #bytes: Uint8Array;
  readonly #words: DataView;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#words = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  /** Skips white space, and returns the next byte without consuming it. */
  peek(): number {
    const bytes = this.#bytes;
    for (; this.at < bytes.length; this.at += 1) {
      const byte = bytes[this.at]!;
      if (byte > 32) return byte;
      if (byte === lineFeed) this.lineFeeds += 1;
      else if (byte !== 32 && byte !== 13 && byte !== 9) return byte;
    }
    return endOfInput;
  }

  /** Consumes the next token if it is `byte`. */
  take(byte: number): boolean {
    if (this.#next() !== byte) return false;
    this.at += 1;
    return true;
  }

  expect(byte: number, expected: string): void {
    if (!this.take(byte)) throw this.unexpected(expected);
  }

  /** Consumes any value. @param depth how many arrays and objects enclose it. */
  value(depth: number): void {
    const byte = this.#next();
    if (byte === quote) this.string();
    else if (byte === openBrace || byte === openBracket) this.#container(byte === openBrace, depth + 1);
    else if (byte === minus || isDigit(byte)) this.#number();
    else this.#literal();
  }

  string(): void {
    if (this.#next() !== quote) throw this.unexpected("a string in double quotes");
    let at = this.#skipText(this.at + 1);
    while (this.#bytes[at] === backslash) at = this.#skipText(this.#escape(at + 1) + 1);
    if (this.#bytes[at] !== quote) throw this.unexpected('a closing "', at);
    this.at = at + 1;
  }

  unexpected(expected: string, at: number = this.at): ClusterError {
    const bytes = this.#bytes;
    const found = at < bytes.length ? JSON.stringify(decodeUtf8(bytes.subarray(at, at + 20))) : "the end of the input";
    const column = at === 0 ? 1 : at - bytes.lastIndexOf(lineFeed, at - 1);
    const place = `line ${this.lineFeeds + 1}, column ${column}`;
    return new ClusterError("INVALID_REQUEST", `invalid JSON at ${place}: expected ${expected}, found ${found}`);
  }

  /** Skips white space and returns the next byte, like `peek`, but is small enough to be inlined. */
  #next(): number {
    const byte = this.at < this.#bytes.length ? this.#bytes[this.at]! : 0;
    return byte > 32 ? byte : this.peek();
  }

  /**
   * Skips the ordinary characters of a JSON string.
   * @returns the position of the next quote, backslash or control character, or the end.
   */
  #skipText(start: number): number {
    const words = this.#words;
    const lastWord = this.#bytes.length - 4;
    let at = start;
    // Four bytes at a time. Subtracting n from each sets the high bit of the first that is below n.
    for (; at <= lastWord; at += 4) {
      const word = words.getInt32(at, true);
      const found =
        (((word ^ 0x22222222) - 0x01010101) | ((word ^ 0x5c5c5c5c) - 0x01010101) | (word - 0x20202020)) &
        ~word &
        0x80808080;
      if (found !== 0) return at + ((31 - Math.clz32(found & -found)) >> 3);
    }
    while (at < lastWord + 4 && this.#bytes[at]! >= 32 && this.#bytes[at] !== quote && this.#bytes[at] !== backslash)
      at += 1;
    return at;
  }

  #container(isObject: boolean, depth: number): void {
    if (depth > jsonDepthMax)
      throw new ClusterError("INVALID_REQUEST", `the JSON is nested more than ${jsonDepthMax} levels deep`);
    const close = isObject ? closeBrace : closeBracket;
    this.at += 1;
    if (this.take(close)) return;
    do {
      if (isObject) {
        this.string();
        this.expect(colon, ":");
      }
      this.value(depth);
    } while (this.take(comma));
    this.expect(close, isObject ? ", or }" : ", or ]");
  }

  /**
   * Validates a backslash escape.
   * @param at just after the backslash.
   * @returns the position of the escape's last byte.
   */
  #escape(at: number): number {
    this.escapes += 1;
    const letter = String.fromCharCode(this.#bytes[at] ?? 0);
    if (singleEscapes.includes(letter)) return at;
    if (letter === "u" && /^[\da-f]{4}$/i.test(String.fromCharCode(...this.#bytes.subarray(at + 1, at + 5))))
      return at + 4;
    throw this.unexpected("an escape such as \\n or \\u00e9", at - 1);
  }

  #number(): void {
    const bytes = this.#bytes;
    let at = bytes[this.at] === minus ? this.at + 1 : this.at;
    at = bytes[at] === zero ? at + 1 : this.#digits(at);
    if (bytes[at] === dot) at = this.#digits(at + 1);
    const isExponent = bytes[at] === 101 || bytes[at] === 69;
    if (isExponent) at = this.#digits(bytes[at + 1] === plus || bytes[at + 1] === minus ? at + 2 : at + 1);
    this.at = at;
  }

  #digits(start: number): number {
    const bytes = this.#bytes;
    let at = start;
    while (at < bytes.length && isDigit(bytes[at]!)) at += 1;
    if (at === start) throw this.unexpected("a digit", at);
    return at;
  }

  #literal(): void {
    const literal = literals.find((text) => spells(this.#bytes, this.at, text));
    if (literal === undefined) throw this.unexpected("a value");
    this.at += literal.length;
  }
}

function isDigit(byte: number): boolean {
  return byte >= zero && byte <= zero + 9;
}

/** Whether the ASCII `text` starts at `at`. */
export function spells(bytes: Uint8Array, at: number, text: string): boolean {
  for (let index = 0; index < text.length; index += 1) if (bytes[at + index] !== text.charCodeAt(index)) return false;
  return true;
}

/**
 * Validates JSON text.
 * @throws {ClusterError} INVALID_REQUEST unless the bytes are one JSON value within `jsonDepthMax`.
 */
export function checkJson(bytes: Uint8Array): void {
  const scanner = new JsonScanner(bytes);
  scanner.value(0);
  if (scanner.peek() !== endOfInput) throw scanner.unexpected("the end of the input");
}
