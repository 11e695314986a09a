// `-i json`, `json-value` and `json-envelope`. A JSON text is either a record's value or an
// envelope: an object with the record's fields, as `consume --format json` writes it.

import { isUtf8 } from "node:buffer";
import { failureOf } from "@varve/model";
import {
  classifyObject,
  compact,
  type EnvelopeField,
  excerpt,
  membersOf,
  readEnvelope,
  toEnvelopeField,
  toKey,
} from "@varve/record";
import { type Field, InputError, type InputRecord, type InputRecords, notUtf8, type Source } from "./input-record.ts";
import { JsonSplitter, type JsonText } from "./json-splitter.ts";
import { indexOfName } from "./names.ts";
import type { Warnings } from "./warnings.ts";

export interface JsonOptions {
  /**
   * Whether each JSON text is a plain value, or an envelope with a record's fields. If undefined, the first text
   * decides.
   */
  readonly declared: "value" | "envelope" | undefined;
  /** For plain JSON values, the name of the member that gives the record's key. */
  readonly keyColumn: string | undefined;
  readonly ignoresPartition: boolean;
}

const plainHint = "the input began with envelopes; -i json-value stores any JSON whole";

export async function* readJson(
  source: Source,
  { declared, keyColumn, ignoresPartition }: JsonOptions,
  warnings: Warnings,
): InputRecords {
  let kind: ReturnType<typeof classifyObject> | undefined = declared;

  function* toRecords(texts: Iterable<JsonText>): Iterable<InputRecord> {
    for (const { line, bytes } of texts) {
      if (!isUtf8(bytes)) throw notUtf8(line);
      const written = bytes.toString().trim();
      const parsed = parse(written, line);
      // `consume` prints a value as one line.
      const json = written.includes("\n") ? compact(written) : written;
      kind ??= classifyObject(membersOf(json).map(([name]) => name));
      if (kind === "envelope") {
        yield atLine(line, () => fromEnvelope(json, line, bytes.length));
        continue;
      }
      if (declared === undefined && parsed instanceof Object && ("value" in parsed || "key" in parsed))
        warnings.add(kind === "ambiguous" ? "jobFields" : "notEnvelope", line);
      const key = keyColumn === undefined ? undefined : keyMember(json, keyColumn, line);
      if (key === null || key === "") warnings.add("emptyKey", line);
      yield { line, inputBytes: bytes.length, key, value: json };
    }
  }

  function fromEnvelope(json: string, line: number, inputBytes: number): InputRecord {
    if (json[0] !== "{") throw new InputError(line, `this is not an object (${plainHint})`);
    const sources = new Map<EnvelopeField, string>();
    for (const [name, member] of membersOf(json)) sources.set(toEnvelopeField(name, sources, plainHint), member);
    const envelope = readEnvelope(
      { has: (field) => sources.has(field), source: (field) => sources.get(field)! },
      { isStrict: false, ignoresPartition, onDroppedField: () => warnings.add("droppedField", line) },
    );
    if (declared === undefined && sources.has("delayMs")) warnings.add("delayField", line);
    if (!sources.has("value")) warnings.add("noValue", line);
    return { line, inputBytes, ...envelope };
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

function keyMember(json: string, keyColumn: string, line: number): Field {
  const members = membersOf(json);
  const member =
    members[
      indexOfName(
        members.map(([name]) => name),
        keyColumn,
      )
    ];
  if (member === undefined) throw new InputError(line, `there is no field ${excerpt(keyColumn)} for --key-column`);
  return atLine(line, () => toKey(member[1]));
}

function atLine<Result>(line: number, convert: () => Result): Result {
  try {
    return convert();
  } catch (error) {
    throw new InputError(line, failureOf(error).message);
  }
}
