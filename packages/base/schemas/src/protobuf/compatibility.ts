// Decides whether one Protobuf schema reads the data of another, by Confluent's rules.

import type { Incompatibility } from "@varve/api";
import { Findings } from "../findings.ts";
import { Budget, brief } from "../limits.ts";
import type { ProtoField, ProtoFieldType, ProtoMessage, ProtoSchema, ProtoScope } from "./proto-file.ts";

/** Groups of Protobuf field types that can read each other's encoding. */
const scalarGroups: readonly (readonly ProtoFieldType[])[] = [
  ["int32", "int64", "uint32", "uint64", "bool", "enum"],
  ["sint32", "sint64"],
  ["fixed32", "sfixed32"],
  ["fixed64", "sfixed64"],
  ["string", "bytes"],
];

export function compareProtobuf(reader: ProtoSchema, writer: ProtoSchema): readonly Incompatibility[] {
  return new Comparison(reader, writer).run();
}

class Comparison {
  readonly #reader: ProtoSchema;
  readonly #writer: ProtoSchema;
  readonly #findings = new Findings();
  readonly #budget = new Budget();
  /**
   * The work list of message pairs to compare, the reader's and the writer's. It grows with the imported messages
   * that fields use.
   */
  readonly #pairs: (readonly [read: ProtoMessage, written: ProtoMessage])[] = [];
  readonly #readersOf = new Map<ProtoMessage, Set<ProtoMessage>>();

  constructor(reader: ProtoSchema, writer: ProtoSchema) {
    this.#reader = reader;
    this.#writer = writer;
  }

  run(): readonly Incompatibility[] {
    const [reader, writer] = [this.#reader.file, this.#writer.file];
    if (reader.package !== writer.package) {
      const problem = `the reader's package is "${brief(reader.package)}", the writer's "${brief(writer.package)}"`;
      return [{ rule: "PACKAGE_CHANGED", path: "package", message: problem }];
    }
    this.#pairMessages(reader, writer);
    for (const [read, written] of this.#pairs) this.#compareMessages(read, written);
    return this.#findings.all;
  }

  #pair(read: ProtoMessage, written: ProtoMessage): void {
    const readers = this.#readersOf.get(written) ?? new Set();
    if (readers.has(read)) return;
    this.#readersOf.set(written, readers.add(read));
    this.#pairs.push([read, written]);
  }

  #pairMessages(reader: ProtoScope, writer: ProtoScope): void {
    const byName = new Map(reader.messages.map((message) => [message.name, message]));
    for (const written of writer.messages.filter(({ isMapEntry }) => !isMapEntry)) {
      const read = byName.get(written.name);
      if (read === undefined) this.#findings.add("MESSAGE_REMOVED", written.fullName, "the reader lacks this message");
      else {
        this.#pair(read, written);
        this.#pairMessages(read, written);
      }
    }
  }

  #compareMessages(reader: ProtoMessage, writer: ProtoMessage): void {
    this.#budget.spend(reader.fields.length + writer.fields.length);
    const readFields = new Map(reader.fields.map((field) => [field.number, field]));
    const writtenFields = new Map(writer.fields.map((field) => [field.number, field]));
    // A oneof may be dropped as a whole, but not in part.
    const survivors = writer.fields.filter(({ number }) => readFields.has(number));
    const keptOneofs = new Set([...reader.oneofs.map(({ name }) => name), ...survivors.map(({ oneof }) => oneof)]);
    for (const written of writer.fields) {
      const read = readFields.get(written.number);
      const path = `${writer.fullName}.${(read ?? written).name}`;
      if (read !== undefined) this.#compareFields(read, written, path);
      else if (written.label === "required")
        this.#findings.add("REQUIRED_FIELD_REMOVED", path, `the reader lacks required field ${written.number}`);
      else if (written.oneof !== undefined && keptOneofs.has(written.oneof))
        this.#findings.add("ONEOF_FIELD_REMOVED", path, `the reader lacks this member of oneof ${written.oneof}`);
    }
    for (const { name, number, label } of reader.fields) {
      if (label === "required" && writtenFields.get(number)?.label !== "required")
        this.#findings.add("REQUIRED_FIELD_ADDED", `${reader.fullName}.${name}`, "only the reader requires it");
    }
    for (const [oneof, members] of Map.groupBy(reader.fields, (field) => field.oneof)) {
      const written = members.flatMap(({ number }) => writtenFields.get(number) ?? []);
      if (oneof !== undefined) this.#checkExclusive(written, `${reader.fullName}.${oneof}`);
    }
  }

  /**
   * Reports fields that share a oneof in the reader's schema, if the writer can set two of them. The reader would
   * keep only one.
   */
  #checkExclusive(written: readonly ProtoField[], path: string): void {
    if (new Set(written.map((field) => field.oneof ?? field)).size < 2) return;
    const isExisting = written.some(({ oneof }) => oneof !== undefined);
    const rule = isExisting ? "FIELD_MOVED_TO_EXISTING_ONEOF" : "MULTIPLE_FIELDS_MOVED_TO_ONEOF";
    const names = brief(written.map(({ name }) => name).join(", "));
    this.#findings.add(rule, path, `the writer can set more than one of ${names}`);
  }

  #compareFields(read: ProtoField, written: ProtoField, path: string): void {
    const [readType, writtenType] = [messageOf(this.#reader, read), messageOf(this.#writer, written)];
    const [readKind, writtenKind] = [kindOf(read, readType), kindOf(written, writtenType)];
    const report = (rule: string): void =>
      this.#findings.add(rule, path, `${describe(read, readType)} cannot read ${describe(written, writtenType)}`);
    if (readKind !== writtenKind) report("FIELD_KIND_CHANGED");
    else if (readType === undefined || writtenType === undefined) {
      const isSameGroup = scalarGroups.some((group) => group.includes(read.type) && group.includes(written.type));
      const isNumeric = read.type !== "string" && read.type !== "bytes";
      if (read.type !== written.type && !isSameGroup) report("FIELD_SCALAR_KIND_CHANGED");
      else if (isNumeric && (read.label === "repeated") !== (written.label === "repeated"))
        report("FIELD_NUMERIC_LABEL_CHANGED");
    } else if (readKind !== "map" && !this.#haveOneName(readType, writtenType)) report("FIELD_NAMED_TYPE_CHANGED");
    else this.#pair(readType, writtenType);
  }

  /**
   * Whether two messages have the same name, ignoring their packages. A message may move to another package, since
   * its encoding has no names.
   */
  #haveOneName(read: ProtoMessage, written: ProtoMessage): boolean {
    if (read.fullName === written.fullName) return true;
    this.#budget.spend(read.fullName.length + written.fullName.length);
    return nameInPackage(this.#reader, read) === nameInPackage(this.#writer, written);
  }
}

function nameInPackage({ types }: ProtoSchema, { fullName }: ProtoMessage): string {
  let end = fullName.lastIndexOf(".");
  while (end > 0 && types.has(fullName.slice(0, end))) end = fullName.lastIndexOf(".", end - 1);
  return fullName.slice(end + 1);
}

function messageOf(schema: ProtoSchema, field: ProtoField): ProtoMessage | undefined {
  const type = schema.types.get(field.typeName);
  return type?.kind === "message" ? type : undefined;
}

function kindOf(field: ProtoField, message: ProtoMessage | undefined): string {
  return message === undefined ? "scalar" : message.isMapEntry ? "map" : field.type;
}

function describe(field: ProtoField, message: ProtoMessage | undefined): string {
  if (message?.isMapEntry === true) return "a map";
  return `${field.label === "repeated" ? "repeated " : ""}${brief(field.typeName) || field.type}`;
}
