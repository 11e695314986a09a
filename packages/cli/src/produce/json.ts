// `-i json` and `-i json-value`. A JSON text is either a record's value or an envelope: an object
// with the record's fields, as `consume --format json` writes it.

import { isUtf8 } from "node:buffer";
import { failureOf } from "@varve/model";
import { compact, excerpt, membersOf, toField, toHeaders, toKey } from "@varve/record";
import { type Field, InputError, type InputRecord, type InputRecords, notUtf8, type Source } from "./input-record.ts";
import { JsonSplitter, type JsonText } from "./json-splitter.ts";
import type { Warnings } from "./warnings.ts";

export interface JsonOptions {
  /** Every text is a value. Otherwise the first one decides for the whole input. */
  readonly isPlain: boolean;
  /** The member of a plain value that is the record's key. */
  readonly keyColumn: string | undefined;
}

const contentFields = ["key", "value", "headers"];
const envelopeFields = [...contentFields, "timestamp", "partition", "topic", "offset"];

export async function* readJson(source: Source, { isPlain, keyColumn }: JsonOptions, warnings: Warnings): InputRecords {
  let hasEnvelopes = isPlain ? false : undefined;

  function* toRecords(texts: Iterable<JsonText>): Iterable<InputRecord> {
    for (const { line, bytes } of texts) {
      if (!isUtf8(bytes)) throw notUtf8(line);
      const written = bytes.toString().trim();
      const parsed = parse(written, line);
      // `consume` prints a value as one line.
      const json = written.includes("\n") ? compact(written) : written;
      hasEnvelopes ??= isEnvelope(json);
      if (hasEnvelopes) {
        yield fromEnvelope(json, line, bytes.length, warnings);
        continue;
      }
      if (!isPlain && parsed instanceof Object && ("value" in parsed || "key" in parsed)) warnings.add("notEnvelope", line);
      yield { line, inputBytes: bytes.length, key: keyColumn === undefined ? undefined : keyMember(json, keyColumn, line), value: json };
    }
  }

  const splitter = new JsonSplitter(source);
  for await (const chunk of source.chunks) yield toRecords(splitter.split(chunk));
  yield toRecords(splitter.end());
}

function parse(text: string, line: number): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    // V8 counts from the start of the record, not of the file.
    const reason = (error as SyntaxError).message.replace(/ \(line \d+ column \d+\)/, " of this record");
    throw new InputError(line, `invalid JSON: ${reason}`);
  }
}

function isEnvelope(json: string): boolean {
  const names = membersOf(json).map(([name]) => name);
  return names.some((name) => contentFields.includes(name)) && names.every((name) => envelopeFields.includes(name));
}

function keyMember(json: string, keyColumn: string, line: number): Field {
  const member = membersOf(json).findLast(([name]) => name === keyColumn);
  if (member === undefined) throw new InputError(line, `there is no field ${excerpt(keyColumn)} for --key-column`);
  return convert(toKey, member[1], line);
}

function fromEnvelope(json: string, line: number, inputBytes: number, warnings: Warnings): InputRecord {
  const mismatch = (what: string) =>
    new InputError(line, `${what}, but the input began with envelopes (${envelopeFields.join(", ")}); -i json-value stores any JSON whole`);
  if (json[0] !== "{") throw mismatch("this is not an object");
  const fields: Record<string, string | undefined> = {};
  for (const [name, source] of membersOf(json)) {
    if (!envelopeFields.includes(name)) throw mismatch(`this object has the field ${excerpt(name)}`);
    if (fields[name] !== undefined) throw new InputError(line, `the field "${name}" appears twice`);
    fields[name] = source;
  }
  const { key, value, headers = "null", timestamp = "null", partition = "null" } = fields;
  if (value === undefined) warnings.add("noValue", line);
  return {
    line,
    inputBytes,
    key: key === undefined ? undefined : envelopeKey(key, line, warnings),
    value: convert(toField, value ?? "null", line),
    headers: convert(toHeaders, headers, line),
    timestamp: toNumber("timestamp", timestamp, line),
    partition: toNumber("partition", partition, line),
  };
}

/** The first release parsed and printed keys that are not strings, apart from long integers. */
function envelopeKey(source: string, line: number, warnings: Warnings): Field {
  const key = convert(toKey, source, line);
  const isJson = source[0] !== '"' && typeof key === "string";
  if (isJson && !/\d{16}/.test(key) && key !== JSON.stringify(JSON.parse(key))) warnings.add("keySpelling", line);
  return key;
}

function convert<Result>(to: (source: string) => Result, source: string, line: number): Result {
  try {
    return to(source);
  } catch (error) {
    throw new InputError(line, failureOf(error).message);
  }
}

function toNumber(name: string, source: string, line: number): number | undefined {
  if (source === "null") return undefined;
  if (/^[-\d]/.test(source)) return Number(source);
  throw new InputError(line, `${name} is a number, not ${source.slice(0, 60)}; -i json-value stores any JSON whole`);
}
