// HTTP/2's header compression. Varve's streams are long-lived, so it sends plain literals, but it
// reads whatever a proxy or a gRPC library sends. Source: RFC 7541.

import { Buffer } from "node:buffer";
import { errorCodes, type Headers } from "../session.ts";
import { headerFieldsMax } from "../settings.ts";
import { malformed, ProtocolError } from "./frames.ts";
import { decodeHuffman } from "./huffman.ts";

/** The largest header block, both as sent and as decoded. Node has the same limit. */
export const headerBytesMax = 65_536;
/** The default of SETTINGS_HEADER_TABLE_SIZE. */
const tableBytesMax = 4_096;
/** The bytes that an entry of HPACK's dynamic table counts as, besides its name and value. */
const entryOverheadBytes = 32;
/**
 * The HPACK instruction that sets the peer's copy of this end's dynamic table to size 0, which satisfies any limit
 * that the peer has set.
 */
const emptyTable = 0x20;
/**
 * The most table size updates in a header block: the smallest size since the last block, and then the final one.
 * Source: RFC 7541, 4.2.
 */
const sizeUpdatesMax = 2;
/** A pseudo-header, or a token in lower case. Source: RFC 9113, 8.2.1 and 8.3. */
const validName = /^(?::(?:authority|method|path|scheme|status)|[a-z\d!#$%&'*+.^_`|~-]+)$/;

type Field = readonly [name: string, value: string];

/** HPACK's static table. Source: RFC 7541, appendix A. */
const staticTable: readonly Field[] = `:authority|:method=GET|:method=POST|:path=/|:path=/index.html|:scheme=http
:scheme=https|:status=200|:status=204|:status=206|:status=304|:status=400|:status=404|:status=500|accept-charset
accept-encoding=gzip, deflate|accept-language|accept-ranges|accept|access-control-allow-origin|age|allow|authorization
cache-control|content-disposition|content-encoding|content-language|content-length|content-location|content-range
content-type|cookie|date|etag|expect|expires|from|host|if-match|if-modified-since|if-none-match|if-range
if-unmodified-since|last-modified|link|location|max-forwards|proxy-authenticate|proxy-authorization|range|referer
refresh|retry-after|server|set-cookie|strict-transport-security|transfer-encoding|user-agent|vary|via|www-authenticate`
  .split(/[|\n]/)
  .map((entry) => {
    const [name = "", value = ""] = entry.split("=");
    return [name, value];
  });

/** Encodes a header block. Pseudo-headers must come first in `headers`. Values are sent as Latin-1. */
export function encodeHeaders(headers: Headers): Uint8Array {
  let text = String.fromCharCode(emptyTable);
  for (const name in headers) {
    const value = headers[name];
    // "Never indexed", so that no proxy puts a credential into a table.
    if (value !== undefined) text += `\x10${lengthOf(name)}${name}${lengthOf(value)}${value}`;
  }
  return Buffer.from(text, "latin1");
}

/** Encodes a string's length as an HPACK integer with a prefix of 7 bits. */
function lengthOf({ length }: string): string {
  if (length < 127) return String.fromCharCode(length);
  let text = "\x7f";
  let rest = length - 127;
  for (; rest >= 128; rest >>= 7) text += String.fromCharCode(128 | (rest & 127));
  return text + String.fromCharCode(rest);
}

/** Reads the header blocks of one connection, which must be given all of them in order. */
export class HeaderDecoder {
  /** HPACK's dynamic table, with the newest field first. */
  readonly #table: Field[] = [];
  #tableBytes = 0;
  #tableBytesMax = tableBytesMax;

  /**
   * Decodes a header block. Of a repeated name, the first value counts.
   * @throws {ProtocolError}
   */
  decode(bytes: Uint8Array): Headers {
    const block = new BlockReader(bytes);
    const headers: Headers = Object.create(null);
    let decodedBytes = 0;
    let fieldCount = 0;
    let sizeUpdates = 0;
    let hasRegularField = false;
    while (block.first !== undefined) {
      if (block.first >> 5 === 1) {
        this.#tableBytesMax = block.integer(5);
        if (this.#tableBytesMax > tableBytesMax || fieldCount > 0 || ++sizeUpdates > sizeUpdatesMax)
          throw invalid("an invalid table size");
        this.#evict();
        continue;
      }
      const field = block.first >= 128 ? this.#at(block.integer(7)) : this.#literal(block, block.first >= 64);
      decodedBytes += sizeOf(field);
      if (decodedBytes > headerBytesMax || ++fieldCount > headerFieldsMax)
        throw new ProtocolError(errorCodes.enhanceYourCalm, "the headers are too long");
      const [name, value] = field;
      if (!name.startsWith(":")) hasRegularField = true;
      else if (hasRegularField || name in headers) throw malformed(`the header ${name} is late or repeated`);
      headers[name] ??= value;
    }
    return headers;
  }

  #literal(block: BlockReader, isIndexed: boolean): Field {
    const index = block.integer(isIndexed ? 6 : 4);
    const field: Field = [index === 0 ? block.string() : this.#at(index)[0], block.string()];
    if (index === 0 && !validName.test(field[0])) throw malformed("a header has an invalid name");
    // Source: RFC 9113, 8.2.1.
    if (/[\0\r\n]/.test(field[1])) throw malformed("a header has a line break or NUL");
    if (isIndexed) {
      this.#table.unshift(field);
      this.#tableBytes += sizeOf(field);
      this.#evict();
    }
    return field;
  }

  #at(index: number): Field {
    const field = staticTable[index - 1] ?? this.#table[index - 1 - staticTable.length];
    if (field === undefined) throw invalid(`the unknown index ${index}`);
    return field;
  }

  #evict(): void {
    while (this.#tableBytes > this.#tableBytesMax) this.#tableBytes -= sizeOf(this.#table.pop()!);
  }
}

class BlockReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor({ buffer, byteOffset, length }: Uint8Array) {
    this.#bytes = Buffer.from(buffer, byteOffset, length);
  }

  /** The next byte; undefined at the end. */
  get first(): number | undefined {
    return this.#bytes[this.#at];
  }

  integer(prefixBits: number): number {
    const mask = (1 << prefixBits) - 1;
    let value = this.#byte() & mask;
    if (value < mask) return value;
    for (let shift = 0; shift <= 21; shift += 7) {
      const byte = this.#byte();
      value += (byte & 127) << shift;
      if (byte < 128) return value;
    }
    throw invalid("a number that is too large");
  }

  string(): string {
    const isHuffman = (this.first ?? 0) >= 128;
    const length = this.integer(7);
    const start = this.#at;
    this.#at += length;
    if (this.#at > this.#bytes.length) throw invalid("a truncated string");
    return isHuffman
      ? decodeHuffman(this.#bytes.subarray(start, this.#at))
      : this.#bytes.toString("latin1", start, this.#at);
  }

  #byte(): number {
    const byte = this.#bytes[this.#at++];
    if (byte === undefined) throw invalid("a truncated number");
    return byte;
  }
}

function sizeOf([name, value]: Field): number {
  return name.length + value.length + entryOverheadBytes;
}

function invalid(what: string): ProtocolError {
  return new ProtocolError(errorCodes.compression, `a header block has ${what}`);
}
