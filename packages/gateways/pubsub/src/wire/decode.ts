// Decodes a protobuf message by its schema. The schema bounds the depth, and the length of each list.

import { decodeUtf8 } from "@varve/model";
import { WireReader } from "@varve/transport-grpc";
import { invalidArgument } from "../errors.ts";
import { elementsMax } from "../limits.ts";
import { type Decoded, type FieldType, isRepeatedMessage, type Schema, wireLength, wireVarint } from "./schema.ts";

interface Field {
  readonly name: string;
  readonly type: FieldType;
  readonly lengthMax: number;
}

interface Layout {
  readonly byTag: ReadonlyMap<number, Field>;
  readonly defaults: Readonly<Record<string, unknown>>;
}

const noElements: readonly never[] = Object.freeze([]);
const noEntries: ReadonlyMap<string, string> = new Map();
const scalarDefaults = {
  string: "",
  bytes: new Uint8Array(0),
  bool: false,
  int: 0,
  strings: noElements,
  ints: noElements,
  map: noEntries,
  time: undefined,
  present: false,
} as const;
const mapEntry = { key: [1, "string"], value: [2, "string"] } as const;
const time = { seconds: [1, "int"], nanos: [2, "int"] } as const;
const layouts = new WeakMap<Schema, Layout>();

/**
 * Decodes a protobuf message, and skips unknown fields. Bytes are views of `message`.
 * @throws {ClusterError} INVALID_REQUEST if it is malformed; {StatusError} if a list is too long.
 */
export function decode<Of extends Schema>(schema: Of, message: Uint8Array): Decoded<Of> {
  return readFields(new WireReader(message), schema);
}

function readFields<Of extends Schema>(reader: WireReader, schema: Of): Decoded<Of> {
  const { byTag, defaults } = layoutOf(schema);
  const values = { ...defaults };
  while (reader.more) {
    const tag = reader.tag();
    const field = byTag.get(tag);
    if (field === undefined) reader.skip(tag);
    else values[field.name] = readField(reader, field, tag, values[field.name]);
  }
  return values as Decoded<Of>;
}

function readNested<Of extends Schema>(reader: WireReader, schema: Of): Decoded<Of> {
  const outer = reader.enter();
  const nested = readFields(reader, schema);
  reader.leave(outer);
  return nested;
}

function readField(reader: WireReader, field: Field, tag: number, earlier: unknown): unknown {
  const { type } = field;
  switch (type) {
    case "string":
      return decodeUtf8(reader.bytes());
    case "bytes":
      return reader.bytes();
    case "bool":
      return reader.int64() !== 0;
    case "int":
      return readInt(reader);
    case "present":
      reader.skip(tag);
      return true;
    case "time": {
      const { seconds, nanos } = readNested(reader, time);
      return seconds * 1_000 + nanos / 1_000_000;
    }
    case "strings":
      return append(field, earlier, decodeUtf8(reader.bytes()));
    case "ints": {
      if ((tag & 7) === wireVarint) return append(field, earlier, readInt(reader));
      const outer = reader.enter();
      let list = earlier;
      while (reader.more) list = append(field, list, readInt(reader));
      reader.leave(outer);
      return list;
    }
    case "map": {
      const { key, value } = readNested(reader, mapEntry);
      const map = (earlier === noEntries ? new Map() : (earlier as Map<string, string>)).set(key, value);
      requireLength(field, map.size);
      return map;
    }
    default:
      return isRepeatedMessage(type) ? append(field, earlier, readNested(reader, type[0])) : readNested(reader, type);
  }
}

/**
 * Reads an integer field. Clients send the largest int64 to mean "no limit", which every range check then sees as
 * too large.
 */
function readInt(reader: WireReader): number {
  const value = reader.int64();
  return Number.isNaN(value) ? Number.MAX_SAFE_INTEGER : value;
}

function append(field: Field, earlier: unknown, element: unknown): unknown[] {
  const list = earlier === noElements ? [] : (earlier as unknown[]);
  requireLength(field, list.push(element));
  return list;
}

function requireLength({ name, lengthMax }: Field, length: number): void {
  if (length > lengthMax) throw invalidArgument(`${name} may have at most ${lengthMax} elements`);
}

function layoutOf(schema: Schema): Layout {
  const known = layouts.get(schema);
  if (known !== undefined) return known;
  const byTag = new Map<number, Field>();
  const defaults: Record<string, unknown> = {};
  for (const [name, [number, type, lengthMax = elementsMax]] of Object.entries(schema)) {
    const field = { name, type, lengthMax };
    if (type === "bool" || type === "int" || type === "ints") byTag.set(number * 8 + wireVarint, field);
    if (type !== "bool" && type !== "int") byTag.set(number * 8 + wireLength, field);
    if (typeof type === "string") defaults[name] = scalarDefaults[type];
    else defaults[name] = isRepeatedMessage(type) ? noElements : undefined;
  }
  const layout = { byTag, defaults };
  layouts.set(schema, layout);
  return layout;
}
