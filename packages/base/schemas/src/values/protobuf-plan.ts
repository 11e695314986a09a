// Finds the messages of a parsed .proto file by index or by name, and prepares them for reads and writes.

import type { MapEntryCounting } from "@varve/api";
import {
  defaultJsonName,
  indexedMessages,
  type ProtoEnum,
  type ProtoField,
  type ProtoFieldType,
  type ProtoMessage,
  type ProtoSchema,
  type ProtoScope,
} from "../protobuf/proto-file.ts";
import { ValueError } from "./value.ts";

export const wireTypes = { varint: 0, fixed64: 1, sized: 2, startGroup: 3, endGroup: 4, fixed32: 5 } as const;

export function wireTypeOf(type: ProtoFieldType): number {
  if (type === "group") return wireTypes.startGroup;
  if (type === "message" || type === "string" || type === "bytes") return wireTypes.sized;
  if (type === "double" || type.endsWith("fixed64")) return wireTypes.fixed64;
  return type === "float" || type.endsWith("fixed32") ? wireTypes.fixed32 : wireTypes.varint;
}

export interface FieldPlan extends ProtoField {
  readonly wireType: number;
  /** Whether the field is a number, a boolean or an enum, so that a list of it may be packed. */
  readonly isPackable: boolean;
  /** Whether the field has implicit presence: its absence means zero, and zero is not written. */
  readonly isImplicit: boolean;
}

export interface MessagePlan {
  readonly message: ProtoMessage;
  /** The message's fields by number, in declaration order. */
  readonly byNumber: ReadonlyMap<number, FieldPlan>;
  /** The message's fields by name, and also by their names in Protobuf's JSON. */
  readonly byName: ReadonlyMap<string, FieldPlan>;
  /** For a well-known type, the short form that replaces its object: a time as text, or the wrapped value. */
  readonly shownAs: "time" | "value" | undefined;
}

export interface EnumPlan {
  readonly names: ReadonlyMap<number, string>;
  readonly numbers: ReadonlyMap<unknown, number>;
}

type Counting = (scope: ProtoScope) => readonly ProtoMessage[];

const countings: Record<MapEntryCounting, Counting> = {
  COUNTED: ({ messages }) => messages,
  SKIPPED: ({ messages }) => messages.filter(({ isMapEntry }) => !isMapEntry),
};

function messageAt(file: ProtoScope, indexes: readonly number[], counting: Counting): ProtoMessage | undefined {
  let message: ProtoMessage | undefined;
  for (const index of indexes) {
    message = counting(message ?? file)[index];
    if (message?.isMapEntry !== false) return undefined;
  }
  return message;
}

const wrapperName = /^google\.protobuf\.(?:Double|Float|U?Int(?:32|64)|Bool|String|Bytes)Value$/;

export class ProtobufPlan {
  readonly #schema: ProtoSchema;
  readonly #messages = new Map<string, MessagePlan>();
  readonly #messagesAt = new Map<string, readonly ProtoMessage[]>();
  readonly #enums = new Map<string, EnumPlan>();

  /**
   * The ways in which a serializer may have numbered nested messages, for the message indexes of Confluent's wire
   * format. Writes use the first.
   */
  readonly #countings: readonly [Counting, ...Counting[]];

  /**
   * Prepares a Protobuf schema for reads and writes.
   * @param mapEntries how map entries count in a record's message indexes. If undefined, any serializer may have
   * written a record: Java's counts the messages of the text, JavaScript's skips every map entry, and Python's and
   * Go's count them all.
   */
  constructor(schema: ProtoSchema, mapEntries: MapEntryCounting | undefined) {
    this.#countings =
      mapEntries === undefined ? [indexedMessages, countings.SKIPPED, countings.COUNTED] : [countings[mapEntries]];
    this.#schema = schema;
  }

  hasMessage(fullName: string): boolean {
    return this.#schema.types.get(fullName)?.kind === "message";
  }

  message(fullName: string): MessagePlan {
    const plan = this.#messages.get(fullName) ?? this.#planMessage(this.#schema.types.get(fullName) as ProtoMessage);
    this.#messages.set(fullName, plan);
    return plan;
  }

  enum(fullName: string): EnumPlan {
    const plan = this.#enums.get(fullName) ?? planEnum(this.#schema.types.get(fullName) as ProtoEnum);
    this.#enums.set(fullName, plan);
    return plan;
  }

  /**
   * Returns each message type that a record's message indexes can name, first the one that a write would mean.
   * @throws {ValueError} if there is none.
   */
  messagesAt(indexes: readonly number[]): readonly ProtoMessage[] {
    const known = this.#messagesAt.get(indexes.join());
    if (known !== undefined) return known;
    const { file } = this.#schema;
    const messages = [...new Set(this.#countings.flatMap((counting) => messageAt(file, indexes, counting) ?? []))];
    if (messages.length === 0) throw new ValueError(`the schema has no message at [${indexes.join(", ")}]`);
    this.#messagesAt.set(indexes.join(), messages);
    return messages;
  }

  /**
   * Whether the message indexes are ambiguous, because the schema spells out a map entry that some serializers
   * count and others skip.
   */
  needsChoice(indexes: readonly number[]): boolean {
    const skipped = this.#countings.length > 1 ? messageAt(this.#schema.file, indexes, countings.SKIPPED) : undefined;
    return skipped !== undefined && skipped !== this.messagesAt(indexes)[0];
  }

  ambiguity(indexes: readonly number[]): ValueError {
    const nameBy = (counting: Counting) => messageAt(this.#schema.file, indexes, counting)?.fullName ?? "no message";
    return new ValueError(
      `the message indexes [${indexes.join(", ")}] are ambiguous: they name ${nameBy(countings.COUNTED)} if map entries are counted, as by Confluent's Python and Go clients, and ${nameBy(countings.SKIPPED)} if they are skipped, as by its JavaScript client; choose with \`varve schema indexes SUBJECT --set COUNTED\` or SKIPPED`,
    );
  }

  /**
   * Returns the message indexes by which Confluent's wire format names a message type.
   * @param name with or without the package. Undefined selects the first message.
   * @throws {ValueError}
   */
  indexesOf(name: string | undefined): readonly number[] {
    if (name === undefined) return [0];
    const { file } = this.#schema;
    const [counting] = this.#countings;
    const search = (scope: ProtoScope): number[] | undefined => {
      for (const [index, nested] of counting(scope).entries()) {
        const { fullName, isMapEntry } = nested;
        if (isMapEntry) continue;
        const rest = fullName === name || fullName === `${file.package}.${name}` ? [] : search(nested);
        if (rest !== undefined) return [index, ...rest];
      }
      return undefined;
    };
    const indexes = search(file);
    if (indexes !== undefined) return indexes;
    const names = file.messages.slice(0, 10).map(({ fullName }) => fullName);
    throw new ValueError(`the schema has no message ${name}; it has ${names.join(", ") || "none"}`);
  }

  #planMessage(message: ProtoMessage): MessagePlan {
    const fields = message.fields.map((field): FieldPlan => {
      const wireType = wireTypeOf(field.type);
      const isPackable = wireType !== wireTypes.sized && wireType !== wireTypes.startGroup;
      return { ...field, wireType, isPackable, isImplicit: this.#isImplicit(field, message) };
    });
    const jsonNameOf = ({ name, options }: ProtoField) => {
      const option = options.find((one) => one.name === "json_name")?.value;
      return option?.kind === "string" ? option.bytes : defaultJsonName(name);
    };
    const { fullName } = message;
    return {
      message,
      byNumber: new Map(fields.map((field) => [field.number, field])),
      byName: new Map([
        ...fields.map((field) => [jsonNameOf(field), field] as const),
        ...fields.map((field) => [field.name, field] as const),
      ]),
      shownAs: fullName === "google.protobuf.Timestamp" ? "time" : wrapperName.test(fullName) ? "value" : undefined,
    };
  }

  #isImplicit({ type, label, oneof, options }: ProtoField, { syntax, isMapEntry }: ProtoMessage): boolean {
    if (type === "message" || type === "group" || oneof !== undefined) return false;
    if (isMapEntry || syntax !== "2023") return isMapEntry || (syntax === "proto3" && label === undefined);
    const presence = [...options, ...this.#schema.file.options]
      .flatMap((option) =>
        option.name === "features" && option.value.kind === "message" ? option.value.entries : option,
      )
      .find(({ name }) => name.endsWith("field_presence"))?.value;
    return label !== "repeated" && presence?.kind === "literal" && presence.text === "IMPLICIT";
  }
}

/** Builds the lookups between an enum's names and numbers. If names share a number, the first is shown. */
function planEnum({ values }: ProtoEnum): EnumPlan {
  return {
    names: new Map(values.toReversed().map(({ name, number }) => [number, name])),
    numbers: new Map(values.map(({ name, number }) => [name, number])),
  };
}
