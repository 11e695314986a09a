// Parses the records of a produce request: one JSON text, several in a row, or one array of them.
// Envelopes follow the rules of `varve produce -i json`, in their strict form.

import { ClusterError, decodeUtf8 } from "@varve/model";
import {
  compact,
  type EnvelopeField,
  type EnvelopeMembers,
  type EnvelopeOptions,
  envelopeFields,
  readEnvelope,
  toEnvelopeField,
  unquote,
} from "@varve/record";
import { type Clock, TimeSlicer } from "@varve/runtime";
import { produceRecordsMax, recordHeadersMax } from "../limits.ts";
import type { GatewayRecord } from "./gateway-record.ts";
import { ascii, endOfInput, JsonScanner, spells } from "./json-scanner.ts";
import { RecordError } from "./record-error.ts";

export interface JsonInputOptions {
  /** Whether each JSON text is a record's value, instead of an envelope with key, value and so on. */
  readonly isPlain?: boolean | undefined;
  /** Whether to ignore the partitions that the records' envelopes name. */
  readonly repartition?: boolean | undefined;
  /** Called for each record that is accepted but may not mean what its sender intended. */
  readonly onWarning?: ((warning: string) => void) | undefined;
}

const nullStart = "n".charCodeAt(0);
const plainHint = "with input=json-value, any JSON is stored whole";
const droppedFieldWarning = `topic and offset are not stored, and the record does not look like an export; ${plainHint}`;
/** How many bytes are parsed between two checks of the clock. */
const sliceBytes = 65_536;

/**
 * Parses a JSON request body into records to produce.
 * @param bytes valid UTF-8. The records may be views of it.
 * @throws {RecordError} for the first bad record; {ClusterError} INVALID_REQUEST, MESSAGE_TOO_LARGE.
 */
export async function parseJsonRecords(
  bytes: Uint8Array,
  clock: Clock,
  options: JsonInputOptions = {},
): Promise<readonly GatewayRecord[]> {
  // A view of a Buffer takes much longer to create.
  const view = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  const scanner = new JsonScanner(view);
  const reader = new RecordReader(view, scanner, options, clock.wallMs());
  const slicer = new TimeSlicer(clock);
  const records: GatewayRecord[] = [];
  if (scanner.peek() === endOfInput)
    throw new ClusterError("INVALID_REQUEST", 'the body is empty; send a record, as in {"value":"hello"}');
  const isArray = scanner.take(ascii.openBracket);
  let sliceEnd = sliceBytes;
  for (let hasNext = !isArray || scanner.peek() !== ascii.closeBracket; hasNext;) {
    if (records.length === produceRecordsMax) {
      throw new ClusterError(
        "MESSAGE_TOO_LARGE",
        `the request has more than ${produceRecordsMax} records, which is the limit`,
      );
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

/**
 * Reads records from JSON envelopes. It also serves as the current envelope's members, so that reading one
 * allocates only its record.
 */
class RecordReader implements EnvelopeMembers {
  readonly #bytes: Uint8Array;
  readonly #scanner: JsonScanner;
  readonly #isPlain: boolean;
  readonly #envelopeOptions: EnvelopeOptions;
  /** The default timestamp, which saves the producer a clock read per record. */
  readonly #nowMs: number;
  /** Where each field's JSON starts and ends in the current envelope. */
  readonly #starts = new Int32Array(envelopeFields.length);
  readonly #ends = new Int32Array(envelopeFields.length);
  /** A bit set of the `envelopeFields` that the current envelope has. `#escaped` has the same layout. */
  #present = 0;
  #escaped = 0;
  #spansLines = false;

  constructor(bytes: Uint8Array, scanner: JsonScanner, options: JsonInputOptions, nowMs: number) {
    this.#nowMs = nowMs;
    this.#bytes = bytes;
    this.#scanner = scanner;
    this.#isPlain = options.isPlain ?? false;
    const onDroppedField = () => options.onWarning?.(droppedFieldWarning);
    this.#envelopeOptions = { isStrict: true, ignoresPartition: options.repartition ?? false, onDroppedField };
  }

  read(): GatewayRecord {
    return this.#isPlain ? this.#readValue() : this.#readEnvelope();
  }

  has(field: EnvelopeField): boolean {
    return (this.#present & (1 << envelopeFields.indexOf(field))) !== 0;
  }

  source(field: EnvelopeField): string {
    const index = envelopeFields.indexOf(field);
    const source = decodeUtf8(this.#bytes.subarray(this.#starts[index], this.#ends[index]));
    return this.#spansLines ? compact(source) : source;
  }

  verbatim(field: "key" | "value"): Uint8Array | undefined {
    const index = envelopeFields.indexOf(field);
    return this.#plainText(index) ?? (field === "value" ? this.#plainJson(index) : undefined);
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
    return { value: hasLines ? compact(decodeUtf8(value)) : value, timestamp: this.#nowMs };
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
    const record = readEnvelope(this, this.#envelopeOptions);
    const headerCount = record.headers?.length ?? 0;
    if (headerCount > recordHeadersMax)
      throw new ClusterError("INVALID_RECORD", `it has ${headerCount} headers, the limit is ${recordHeadersMax}`);
    record.key ??= null;
    record.timestamp ??= this.#nowMs;
    return record;
  }

  #readMember(): void {
    const scanner = this.#scanner;
    scanner.peek();
    const nameAt = scanner.at;
    scanner.string();
    const field = envelopeFields.indexOf(toEnvelopeField(this.#name(nameAt, scanner.at), this, plainHint));
    scanner.expect(ascii.colon, ":");
    scanner.peek();
    const { at, escapes } = scanner;
    scanner.value(1);
    this.#starts[field] = at;
    this.#ends[field] = scanner.at;
    this.#present |= 1 << field;
    if (scanner.escapes > escapes) this.#escaped |= 1 << field;
  }

  /** Returns the name of an envelope's member. Only a name that is unknown or has escapes is decoded. */
  #name(start: number, end: number): string {
    for (const name of envelopeFields)
      if (name.length === end - start - 2 && spells(this.#bytes, start + 1, name)) return name;
    return unquote(decodeUtf8(this.#bytes.subarray(start, end)));
  }

  /**
   * Returns the bytes between the quotes of a field that is a JSON string without escapes. Undefined for any other
   * field.
   */
  #plainText(field: number): Uint8Array | undefined {
    const start = this.#starts[field]!;
    const isPlain = this.#bytes[start] === ascii.quote && (this.#escaped & (1 << field)) === 0;
    return isPlain ? this.#bytes.subarray(start + 1, this.#ends[field]! - 1) : undefined;
  }

  /** Returns a field's JSON text if it can be stored unchanged, without parsing. Undefined if it needs `toField`. */
  #plainJson(field: number): Uint8Array | undefined {
    const bytes = this.#bytes;
    const start = this.#starts[field]!;
    const first = bytes[start];
    let name = start + 1;
    while (bytes[name]! <= 32) name += 1;
    if (this.#spansLines || first === ascii.quote || first === nullStart || spells(bytes, name, '"b64"'))
      return undefined;
    return bytes.subarray(start, this.#ends[field]);
  }
}
