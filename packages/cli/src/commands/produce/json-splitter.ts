// Finds the records in a stream of JSON: lines, pretty-printed objects, or the elements of one
// array. It only tracks strings and nesting; JSON.parse validates each record afterwards.

import type { Buffer } from "node:buffer";
import { Fragments } from "./fragments.ts";
import { InputError, type Source, tooLong } from "./input-record.ts";

export interface JsonText {
  readonly line: number;
  readonly bytes: Buffer;
}

const [lineFeed, quote, comma, backslash, openBracket, closeBracket, openBrace, closeBrace] = [
  10, 34, 44, 92, 91, 93, 123, 125,
];
const linesOfArrays = "more input follows the JSON array; if each line is a value, use -i text";
/**
 * The error message for input after a top-level JSON array. It suggests no other format, since the array's
 * elements are stored by then, and that would number them differently.
 */
const afterArray = "more input follows the JSON array; move it into the array";

export class JsonSplitter {
  readonly #bytesMax: number;
  readonly #fragments = new Fragments();
  #layout: "unknown" | "lines" | "array" | "ended" = "unknown";
  #line: number;
  /** The input line on which the current record began; undefined between records. */
  #startLine: number | undefined;
  /** The number of bytes skipped since the last record or line end. */
  #skippedBytes = 0;
  #depth = 0;
  #isInString = false;
  #isEscaped = false;
  /** The last byte outside strings that is not white space. */
  #lastToken = 0;

  constructor({ firstLine, recordBytesMax }: Source) {
    this.#line = firstLine;
    this.#bytesMax = recordBytesMax;
  }

  /**
   * Yields the JSON records that end in this chunk of input.
   * @throws {InputError}
   */
  *split(chunk: Buffer): Iterable<JsonText> {
    // Reject lines of arrays before the elements of the first one are stored.
    if (this.#layout === "unknown" && /^\s*\[.*\]\r?\n\s*\[/.test(chunk.toString("latin1")))
      throw new InputError(this.#line, linesOfArrays);
    for (let at = 0; at < chunk.length;) {
      if (this.#startLine === undefined && this.#skips(chunk[at]!)) {
        at += 1;
        continue;
      }
      this.#startLine ??= this.#line;
      const line = this.#startLine;
      const end = this.#findEnd(chunk, at);
      const part = chunk.subarray(at, end);
      at += part.length;
      if (this.#fragments.byteLength + part.length > this.#bytesMax) throw tooLong(line, this.#bytesMax);
      if (end === undefined) this.#fragments.add(part);
      else {
        this.#startLine = undefined;
        this.#skippedBytes = 0;
        yield { line, bytes: this.#fragments.finish(part) };
      }
    }
  }

  /**
   * Handles the end of the input, and yields the last record if one is pending.
   * @throws {InputError}
   */
  *end(): Iterable<JsonText> {
    if (this.#layout === "array")
      throw new InputError(this.#startLine ?? this.#line, "the JSON array is not closed; is the file truncated?");
    if (this.#startLine !== undefined) yield { line: this.#startLine, bytes: this.#fragments.finish() };
  }

  /** Consumes a byte between JSON records. Returns false, instead, if the byte starts a record. */
  #skips(byte: number): boolean {
    if (byte === lineFeed) this.#line += 1;
    this.#skippedBytes = byte === lineFeed ? 0 : this.#skippedBytes + 1;
    if (this.#skippedBytes > this.#bytesMax) throw tooLong(this.#line, this.#bytesMax);
    if (byte === lineFeed || byte === 32 || byte === 13 || byte === 9) return true;
    if (this.#layout === "ended") throw new InputError(this.#line, afterArray);
    if (this.#layout === "unknown") {
      this.#layout = byte === openBracket ? "array" : "lines";
      return byte === openBracket;
    }
    if (this.#layout === "lines") return false;
    if (byte === closeBracket) this.#layout = "ended";
    return byte === closeBracket || byte === comma;
  }

  /** Finds the index in `chunk` just after the current record; undefined if the record continues in the next chunk. */
  #findEnd(chunk: Buffer, from: number): number | undefined {
    const isArray = this.#layout === "array";
    for (let at = from; at < chunk.length; at += 1) {
      const byte = chunk[at]!;
      if (byte === lineFeed) {
        // An unfinished line is an error at once, unless it opens a pretty-printed object.
        const isPretty = this.#depth > 0 && (this.#line > this.#startLine! || this.#lastToken === openBrace);
        this.#line += 1;
        if (this.#isInString || !(isArray || isPretty)) return at + 1;
      } else if (this.#isInString) {
        this.#isInString = this.#isEscaped || byte !== quote;
        this.#isEscaped = !this.#isEscaped && byte === backslash;
      } else if (isArray && this.#depth <= 0 && (byte === comma || byte === closeBracket)) return at;
      else this.#track(byte);
    }
    return undefined;
  }

  #track(byte: number): void {
    if (byte > 32) this.#lastToken = byte;
    if (byte === quote) this.#isInString = true;
    else if (byte === openBrace || byte === openBracket) this.#depth += 1;
    else if (byte === closeBrace || byte === closeBracket) this.#depth -= 1;
  }
}
