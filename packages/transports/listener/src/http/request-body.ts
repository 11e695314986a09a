// Collects a request's body as it arrives, with or without the chunked coding. Memory follows the
// bytes that were received, never the length that the client announced.

import { subjectOfBytes } from "@varve/model";
import { chunkLineBytesMax, httpHeadBytesMax } from "./limits.ts";
import { checkField, cr, lf, RequestError, type RequestHead } from "./request-head.ts";

const token = /[\w!#$%&'*+.^`|~-]+/.source;
const quoted = /"(?:[\t !#-[\]-~]|\\[\t -~])*"/.source;
const blanks = /[\t ]*/.source;
const extension = `${blanks}${token}(?:${blanks}=${blanks}(?:${token}|${quoted}))?`;
/**
 * Matches a chunk's size line. Extensions are ignored but must be well formed: a proxy may read an unclosed quote
 * past the line's end.
 */
const sizeLine = new RegExp(`^([\\da-f]{1,12})(?:;${extension}(?:${blanks};${extension})*)?$`, "i");
/** Matches the fields that a trailer must not have, since some parsers apply a trailer as they do a header. */
const framingField = /^(?:content-length|transfer-encoding|connection):/i;
const empty = new Uint8Array(0);

export class RequestBody {
  readonly #bytesMax: number;
  readonly #isChunked: boolean;
  #next: "data" | "size" | "data-end" | "trailer" | "nothing";
  /** The bytes of the body, or of its current chunk, that have yet to arrive. */
  #missingBytes = 0;
  #trailerBytes = 0;
  #buffer: Uint8Array = empty;
  #length = 0;

  /**
   * Starts reading a request's body.
   * @throws {RequestError} 413 if its declared size is too large.
   */
  constructor(bodyBytes: RequestHead["bodyBytes"], bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#isChunked = bodyBytes === "chunked";
    this.#next = bodyBytes === "chunked" ? "size" : "nothing";
    if (bodyBytes !== "chunked" && bodyBytes > 0) this.#expectData(bodyBytes);
  }

  get isComplete(): boolean {
    return this.#next === "nothing";
  }

  get bytes(): Uint8Array {
    return this.#buffer.subarray(0, this.#length);
  }

  get heldBytes(): number {
    return this.#buffer.length;
  }

  /**
   * Reads the next part of the body.
   * @returns how many of the bytes it took.
   * @throws {RequestError}
   */
  read(bytes: Uint8Array): number {
    let at = 0;
    while (at < bytes.length && !this.isComplete) {
      const taken = this.#next === "data" ? this.#readData(bytes, at) : this.#readLine(bytes, at);
      if (taken === 0) break;
      at += taken;
    }
    return at;
  }

  #expectData(count: number): void {
    if (this.#length + count > this.#bytesMax)
      throw new RequestError(413, `the request body exceeds the limit of ${this.#bytesMax} bytes`);
    this.#missingBytes = count;
    this.#next = "data";
  }

  #readData(bytes: Uint8Array, at: number): number {
    const data = bytes.subarray(at, at + this.#missingBytes);
    const length = this.#length + data.length;
    if (length > this.#buffer.length) {
      const finalBytesMax = this.#isChunked ? this.#bytesMax : this.#length + this.#missingBytes;
      const grown = new Uint8Array(Math.min(finalBytesMax, 2 * length));
      grown.set(this.bytes);
      this.#buffer = grown;
    }
    this.#buffer.set(data, this.#length);
    this.#length = length;
    this.#missingBytes -= data.length;
    if (this.#missingBytes === 0) this.#next = this.#isChunked ? "data-end" : "nothing";
    return data.length;
  }

  #readLine(bytes: Uint8Array, at: number): number {
    const bytesMax = this.#next === "trailer" ? httpHeadBytesMax - this.#trailerBytes : chunkLineBytesMax;
    const end = bytes.subarray(at, at + bytesMax).indexOf(lf);
    if (end < 0 && bytes.length - at < bytesMax) return 0;
    if (end < 1 || bytes[at + end - 1] !== cr) throw malformed();
    const line = subjectOfBytes(bytes.subarray(at, at + end - 1));
    if (this.#next === "size") this.#startChunk(line);
    else if (line === "") this.#next = this.#next === "trailer" ? "nothing" : "size";
    else if (this.#next === "data-end") throw malformed();
    else {
      checkField(line);
      if (framingField.test(line)) throw new RequestError(400, "a trailer field may not affect the request's framing");
      this.#trailerBytes += end + 1;
    }
    return end + 1;
  }

  #startChunk(line: string): void {
    const digits = sizeLine.exec(line)?.[1];
    if (digits === undefined) throw malformed();
    const size = Number.parseInt(digits, 16);
    if (size === 0) this.#next = "trailer";
    else this.#expectData(size);
  }
}

const malformed = (): RequestError => new RequestError(400, "the chunked body is malformed");
