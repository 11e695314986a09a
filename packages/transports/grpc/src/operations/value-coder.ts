// Reads a message straight into a value in the API's terms, and writes one. The proto package's generate-tables.ts
// has the conventions.

import type { Outcome } from "@varve/api";
import { uuidFromText } from "@varve/model";
import {
  type Coder,
  compileOnce,
  type contract,
  enter,
  type Field,
  type FieldLayout,
  Layout,
  type Reader,
  type Table,
  type Writer,
} from "@varve/proto";
import {
  atLeast,
  bounded,
  fromFailure,
  invalidRequest,
  required,
  toFailure,
  toOffset,
  toSafeInteger,
  toUuid,
} from "../admin/values.ts";
import { topicConfigEntriesMax } from "../limits.ts";

/** The most elements of repeated fields, by their name at any depth of a message. */
export type Bounds<List extends string = string> = { readonly [Name in List]?: number };

type Fields = Record<string, unknown>;

/** Converts one field, or one element of a list. `slot` is what {@link Layout.scan} has found. */
interface Conversion {
  read(reader: Reader, slot: unknown, bounds: Bounds): unknown;
  write(writer: Writer, value: unknown): unknown;
}

/** Reads and writes one field of a value. */
interface Property {
  read(reader: Reader, slots: readonly unknown[], bounds: Bounds, into: Fields): void;
  write(writer: Writer, from: Fields): void;
}

export const valueCoderOf: (table: Table) => Coder<Bounds> = compileOnce(({ fields, isListWrapper }) => {
  const layout = new Layout(fields);
  const properties = layout.fields.map((wire) => propertyOf(fields[wire.index]!, wire));
  const error = properties[fields.findIndex(({ name }) => name === "error")];
  const others = properties.filter((property) => property !== error);
  const read = (reader: Reader, slots: readonly unknown[], bounds: Bounds, selected = others): Fields => {
    const value: Fields = {};
    for (const property of selected) property.read(reader, slots, bounds, value);
    return value;
  };
  const write = (writer: Writer, value: Fields): void => {
    for (const property of others) property.write(writer, value);
  };
  if (isListWrapper) {
    const { name } = fields[0]!;
    return {
      read: (reader, bounds) => read(reader, layout.scan(reader), bounds)[name],
      write: (writer, list) => write(writer, { [name]: list }),
    };
  }
  if (error === undefined) return { read: (reader, bounds) => read(reader, layout.scan(reader), bounds), write };
  return {
    read(reader, bounds): Outcome<unknown> {
      const slots = layout.scan(reader);
      const failure = read(reader, slots, bounds, [error]).error as contract.Error | undefined;
      if (failure?.code) return { kind: "failed", failure: toFailure(failure) };
      return { kind: "ok", value: others.length === 0 ? undefined : read(reader, slots, bounds) };
    },
    write(writer, outcome: Outcome<Fields>) {
      if (outcome.kind === "failed") error.write(writer, { error: fromFailure(outcome.failure) });
      else write(writer, outcome.value);
    },
  };
});

function propertyOf(field: Field, wire: FieldLayout): Property {
  const { name, property = name, label, oneof, isOptional, zeroIsUndefined, isInId } = field;
  const { read, write } = fieldConversion(field, wire);
  const initial = wire.isList ? [] : label === undefined ? wire.scalar.initial : undefined;
  const isPresent = (slot: unknown): boolean => {
    if (slot === undefined || !(isOptional || zeroIsUndefined)) return slot !== undefined;
    // Without presence on the wire, an empty list or a default value stands for an unset field.
    return wire.isList ? (slot as unknown[]).length > 0 : slot !== initial;
  };
  return {
    read(reader, slots, bounds, into) {
      const slot = slots[wire.index] ?? initial;
      const isSet = isPresent(slot);
      // A oneof's property exists even if no member is set.
      if (oneof !== undefined && (isSet || !(oneof in into))) into[oneof] = isSet ? name : undefined;
      if (!isSet && isOptional) return;
      if (isInId) into.id ??= {};
      (isInId ? (into.id as Fields) : into)[property] = isSet ? read(reader, slot, bounds) : undefined;
    },
    write(writer, from) {
      const value = (isInId ? (from.id as Fields) : from)[property];
      wire.write(writer, zeroIsUndefined ? (value ?? 0) : value, write);
    },
  };
}

/** Reads a whole field, and writes one element. */
function fieldConversion(field: Field, wire: FieldLayout): Conversion {
  const { name } = field;
  const wireName = name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  const { read, write } = elementConversion(field, wire, wireName);
  if (field.label === "repeated") {
    return {
      read: (reader, slots: unknown[], bounds) =>
        bounded(slots, wireName, bounds[name] ?? Infinity).map((slot) => read(reader, slot, bounds)),
      write,
    };
  }
  if (field.label !== "map") return { read, write };
  // A Map, so that a client's keys cannot collide with `Object.prototype`.
  return {
    read(reader, slots: unknown[], bounds) {
      if (slots.length > topicConfigEntriesMax)
        throw invalidRequest(`the config has ${slots.length} keys, the limit is ${topicConfigEntriesMax}`);
      const entries = slots.map((slot) => read(reader, slot, bounds) as Fields);
      return new Map(entries.map(({ key, value }) => [key, value]));
    },
    write: (writer, [key, value]: [string, string]) =>
      write(writer, { key, value: required(value, `the value of ${key}`) }),
  };
}

function elementConversion({ type, as }: Field, { scalar }: FieldLayout, name: string): Conversion {
  if (typeof type !== "string") {
    const { read, write } = valueCoderOf(type);
    return { read: (reader, position, bounds) => read(enter(reader, position), bounds), write };
  }
  const { write } = scalar;
  if (as === undefined) return { read: (_, value) => value, write };
  if (as === "offset") return { read: (_, value: number) => toOffset(value, name), write };
  if (as === "safeInteger") return { read: (_, value: number) => toSafeInteger(value, name), write };
  if (typeof as === "number") return { read: (_, value: number) => atLeast(as, value, name), write };
  return {
    read: (_, bytes: Uint8Array) => toUuid(bytes, name),
    write: (writer, id: string) => write(writer, uuidFromText(id)),
  };
}
