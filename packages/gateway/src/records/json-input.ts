// Parses the records of a produce request: one JSON text, several in a row, or one array of them.
// The rules are those of `varve produce -i json`, except that doubtful input is an error.

import { ClusterError } from "@varve/model";
import { compact, excerpt, toField, toHeaders, toKey, unquote } from "@varve/record";
import { type Clock, TimeSlicer } from "@varve/runtime";
import { produceRecordsMax, recordHeadersMax } from "../limits.ts";
import { ascii, endOfInput, JsonScanner, spells } from "./json-scanner.ts";
import type { GatewayRecord } from "./produce.ts";
import { RecordError } from "./record-error.ts";

export interface JsonInputOptions {
  /** Each JSON text is a record's value, instead of an envelope with key, value and so on. */
  readonly isPlain?: boolean | undefined;
  /** Ignores the envelopes' partitions. */
  readonly repartition?: boolean | undefined;
}

/** `topic` and `offset` are ignored, so that an export can be sent again. */
const fields = ["key", "value", "headers", "timestamp", "partition", "delayMs", "topic", "offset"] as const;
const [keyField, valueField, headersField, timestampField, partitionField, delayField] = [0, 1, 2, 3, 4, 5];
const nullStart = "n".charCodeAt(0);
const plainHint = "with input=json-value, any JSON is stored whole";
/** The clock is read once per this many bytes. */
const sliceBytes = 65_536;
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/**
 * @param bytes valid UTF-8. The records may be views of it.
 * @throws {RecordError} for the first bad record; {ClusterError} INVALID_REQUEST, MESSAGE_TOO_LARGE.
 */
export async function parseJsonRecords(bytes: Uint8Array, clock: Clock, options: JsonInputOptions = {}): Promise<readonly GatewayRecord[]> {
  // A view of a Buffer takes much longer to create.
  const view = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  const scanner = new JsonScanner(view);
  const reader = new RecordReader(view, scanner, options, clock.wallMs());
  const slicer = new TimeSlicer(clock);
  const records: GatewayRecord[] = [];
  if (scanner.peek() === endOfInput) throw new ClusterError("INVALID_REQUEST", 'the body is empty; send a record, as in {"value":"hello"}');
  const isArray = scanner.take(ascii.openBracket);
  let sliceEnd = sliceBytes;
  for (let hasNext = !isArray || scanner.peek() !== ascii.closeBracket; hasNext; ) {
    if (records.length === produceRecordsMax) {
      throw new ClusterError("MESSAGE_TOO_LARGE", `the request has more than ${produceRecordsMax} records, which is the limit`);
    }
    try {
      records.push(reader.read());
    } catch (error) {
      throw error instanceof ClusterError ? new RecordError("INVALID_RECORD", records.length, error.message) : error;
    }
    hasNext = isArray ? scanner.take(ascii.comma) : scanner.peek() !== endOfInput;
    if (scanner.at < sliceEnd) continue;
    sliceEnd = scanner.at + sliceBytes;
    if (slicer.shouldYield) await slicer.yieldNow();
  }
  if (isArray) scanner.expect(ascii.closeBracket, ", or ]");
  if (scanner.peek() !== endOfInput) throw scanner.unexpected("the end of the input after the array");
  return records;
}

class RecordReader {
  readonly #bytes: Uint8Array;
  readonly #scanner: JsonScanner;
  readonly #options: JsonInputOptions;
  /** The default timestamp, which saves the producer a clock read per record. */
  readonly #nowMs: number;
  /** Where each field's JSON starts and ends in the current envelope. */
  readonly #starts = new Int32Array(fields.length);
  readonly #ends = new Int32Array(fields.length);
  /** Bit sets over `fields`. */
  #present = 0;
  #escaped = 0;
  #spansLines = false;

  constructor(bytes: Uint8Array, scanner: JsonScanner, options: JsonInputOptions, nowMs: number) {
    this.#nowMs = nowMs;
    this.#bytes = bytes;
    this.#scanner = scanner;
    this.#options = options;
  }

  read(): GatewayRecord {
    return this.#options.isPlain ? this.#readValue() : this.#readEnvelope();
  }

  #readValue(): GatewayRecord {
    const scanner = this.#scanner;
    scanner.peek();
    const { at, lineFeeds } = scanner;
    scanner.value(0);
    const value = this.#bytes.subarray(at, scanner.at);
    const hasLines = scanner.lineFeeds > lineFeeds;
    // Otherwise 007 would be three records.
    const next = this.#bytes[scanner.at] ?? 32;
    if (value.at(-1) !== ascii.closeBrace && next > 32 && next !== ascii.comma && next !== ascii.closeBracket)
      throw scanner.unexpected("a line end after the value");
    return { value: hasLines ? compact(decoder.decode(value)) : value, timestamp: this.#nowMs };
  }

  #readEnvelope(): GatewayRecord {
    const scanner = this.#scanner;
    if (!scanner.take(ascii.openBrace)) throw scanner.unexpected(`an object such as {"value":"hello"} (${plainHint})`);
    const { lineFeeds } = scanner;
    this.#present = 0;
    this.#escaped = 0;
    if (!scanner.take(ascii.closeBrace)) {
      do this.#readMember();
      while (scanner.take(ascii.comma));
      scanner.expect(ascii.closeBrace, ", or }");
    }
    this.#spansLines = scanner.lineFeeds > lineFeeds;
    if (!this.#has(valueField)) throw invalid('it has no "value"; write "value":null for a tombstone');
    return {
      key: this.#has(keyField) ? (this.#plainText(keyField) ?? toKey(this.#source(keyField))) : null,
      value: this.#plainText(valueField) ?? this.#plainJson() ?? toField(this.#source(valueField)),
      headers: this.#headers(),
      timestamp: this.#integer(timestampField, -1) ?? this.#nowMs,
      partition: this.#options.repartition ? undefined : this.#integer(partitionField, 0),
      delayMs: this.#integer(delayField, 0),
    };
  }

  #readMember(): void {
    const scanner = this.#scanner;
    scanner.peek();
    const nameAt = scanner.at;
    scanner.string();
    const field = this.#fieldNamed(nameAt, scanner.at);
    if (this.#has(field)) throw invalid(`the field "${fields[field]}" appears twice`);
    scanner.expect(ascii.colon, ":");
    scanner.peek();
    const { at, escapes } = scanner;
    scanner.value(1);
    this.#starts[field] = at;
    this.#ends[field] = scanner.at;
    this.#present |= 1 << field;
    if (scanner.escapes > escapes) this.#escaped |= 1 << field;
  }

  #fieldNamed(start: number, end: number): number {
    for (let field = 0; field < fields.length; field += 1) {
      const name = fields[field]!;
      if (name.length === end - start - 2 && spells(this.#bytes, start + 1, name)) return field;
    }
    const name = unquote(decoder.decode(this.#bytes.subarray(start, end)));
    const field = (fields as readonly string[]).indexOf(name);
    if (field >= 0) return field;
    throw invalid(`${excerpt(name)} is not one of ${fields.slice(0, delayField + 1).join(", ")} (${plainHint})`);
  }

  #has(field: number): boolean {
    return (this.#present & (1 << field)) !== 0;
  }

  /** The bytes of a string without escapes. */
  #plainText(field: number): Uint8Array | undefined {
    const start = this.#starts[field]!;
    const isPlain = this.#bytes[start] === ascii.quote && (this.#escaped & (1 << field)) === 0;
    return isPlain ? this.#bytes.subarray(start + 1, this.#ends[field]! - 1) : undefined;
  }

  /** The value's bytes, if `toField` would return its source. */
  #plainJson(): Uint8Array | undefined {
    const bytes = this.#bytes;
    const start = this.#starts[valueField]!;
    const first = bytes[start];
    let name = start + 1;
    while (bytes[name]! <= 32) name += 1;
    if (this.#spansLines || first === ascii.quote || first === nullStart || spells(bytes, name, '"b64"')) return undefined;
    return bytes.subarray(start, this.#ends[valueField]);
  }

  #source(field: number): string {
    const source = decoder.decode(this.#bytes.subarray(this.#starts[field], this.#ends[field]));
    return this.#spansLines ? compact(source) : source;
  }

  #headers(): GatewayRecord["headers"] {
    if (!this.#has(headersField)) return undefined;
    const headers = toHeaders(this.#source(headersField));
    if (headers.length > recordHeadersMax) throw invalid(`it has ${headers.length} headers, the limit is ${recordHeadersMax}`);
    return headers;
  }

  #integer(field: number, min: number): number | undefined {
    const source = this.#has(field) ? this.#source(field) : "null";
    if (source === "null") return undefined;
    const number = /^[-\d]/.test(source) ? Number(source) : Number.NaN;
    if (Number.isSafeInteger(number) && number >= min) return number;
    const unit = field === partitionField ? "" : " of milliseconds";
    throw invalid(`${fields[field]} must be a whole number${unit}, 0 or more, not ${source.slice(0, 60)}`);
  }
}

function invalid(problem: string): ClusterError {
  return new ClusterError("INVALID_RECORD", problem);
}
