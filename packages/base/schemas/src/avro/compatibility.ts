// Decides whether one Avro schema reads the data of another, by the specification's "Schema Resolution".

import type { Incompatibility } from "@varve/api";
import { Findings } from "../findings.ts";
import { Budget, brief } from "../limits.ts";
import { logicalTypeOf } from "../values/avro-logical.ts";
import { type AvroEnum, type AvroNamed, type AvroRecord, type AvroType, avroTypeName } from "./avro-type.ts";

/** Avro's type promotions: for each type that a writer uses, the other types as which a reader may read it. */
const promotions: { readonly [Kind in AvroType["kind"]]?: readonly AvroType["kind"][] } = {
  int: ["long", "float", "double"],
  long: ["float", "double"],
  float: ["double"],
  string: ["bytes"],
  bytes: ["string"],
};

export interface AvroComparisonOptions {
  /**
   * Whether a reader's record type may read a writer's record type of another name, as Java's decoder allows. In a
   * union, a matching name is preferred.
   */
  readonly ignoresRecordNames?: boolean;
}

export function compareAvro(
  reader: AvroType,
  writer: AvroType,
  options: AvroComparisonOptions = {},
): readonly Incompatibility[] {
  return new Resolution(options.ignoresRecordNames === true).run(reader, writer);
}

/**
 * Checks that a reader's Avro schema can read a writer's. It visits each pair of named types once, from a work
 * list, so recursion costs neither time nor stack.
 */
class Resolution {
  readonly #findings = new Findings();
  readonly #budget = new Budget();
  readonly #seen = new Map<AvroNamed, Set<AvroNamed>>();
  readonly #branchesByName = new Map<readonly AvroType[], Map<string, AvroType>>();
  readonly #pending: [reader: AvroRecord, writer: AvroRecord][] = [];
  readonly #ignoresRecordNames: boolean;

  constructor(ignoresRecordNames: boolean) {
    this.#ignoresRecordNames = ignoresRecordNames;
  }

  run(reader: AvroType, writer: AvroType): readonly Incompatibility[] {
    this.#compare(reader, writer, avroTypeName(reader));
    for (const pair of this.#pending) this.#compareFields(...pair);
    return this.#findings.all;
  }

  #compare(reader: AvroType, writer: AvroType, path: string): void {
    this.#budget.spend(2);
    if (writer.kind === "union") {
      for (const branch of writer.branches) this.#compare(reader, branch, path);
    } else if (reader.kind === "union") {
      const branch = this.#branchFor(reader.branches, writer);
      if (branch !== undefined) this.#compare(branch, writer, path);
      else this.#findings.add("MISSING_UNION_BRANCH", path, `the reader's union lacks ${describe(writer)}`);
    } else if (!this.#matches(reader, writer) && !this.#matchesUnnamed(reader, writer)) {
      const rule = reader.kind === writer.kind ? "NAME_MISMATCH" : "TYPE_MISMATCH";
      this.#findings.add(rule, path, `${describe(reader)} cannot read ${describe(writer)}`);
    } else if (reader.kind === "array" && writer.kind === "array") {
      this.#compare(reader.items, writer.items, `${path}[]`);
    } else if (reader.kind === "map" && writer.kind === "map") {
      this.#compare(reader.values, writer.values, `${path}{}`);
    } else if (reader.kind === "fixed" && writer.kind === "fixed" && reader.size !== writer.size) {
      this.#findings.add("FIXED_SIZE_MISMATCH", path, `the reader has ${reader.size} bytes, the writer ${writer.size}`);
    } else if (reader.kind === "enum" && writer.kind === "enum") {
      if (this.#isFirstVisit(reader, writer)) this.#compareSymbols(reader, writer, path);
    } else if (reader.kind === "record" && writer.kind === "record") {
      if (this.#isFirstVisit(reader, writer)) this.#pending.push([reader, writer]);
    } else {
      this.#compareLogicalTypes(reader, writer, path);
    }
  }

  /**
   * Reports a change of logical type that alters what stored values mean. Avro libraries may apply the reader's
   * scale or unit to the stored number, which turns 120.50 into 1.2050.
   */
  #compareLogicalTypes(reader: AvroType, writer: AvroType, path: string): void {
    const [wanted, written] = [logicalName(reader), logicalName(writer)];
    if (wanted !== undefined && written !== undefined && wanted !== written)
      this.#findings.add("LOGICAL_TYPE_MISMATCH", path, `${wanted} would misread ${written}`);
  }

  #branchFor(branches: readonly AvroType[], writer: AvroType): AvroType | undefined {
    const byName = this.#branchesByName.get(branches) ?? new Map(branches.map((type) => [avroTypeName(type), type]));
    this.#branchesByName.set(branches, byName);
    const namesake = byName.get(avroTypeName(writer));
    if (namesake?.kind === writer.kind) return namesake;
    this.#budget.spend(branches.length);
    const records = branches.filter((branch) => this.#matchesUnnamed(branch, writer));
    return branches.find((branch) => this.#matches(branch, writer)) ?? (records.length === 1 ? records[0] : undefined);
  }

  #matchesUnnamed(reader: AvroType, writer: AvroType): boolean {
    return this.#ignoresRecordNames && reader.kind === "record" && writer.kind === "record";
  }

  #matches(reader: AvroType, writer: AvroType): boolean {
    if (reader.kind !== writer.kind) return promotions[writer.kind]?.includes(reader.kind) === true;
    if (!("name" in reader && "name" in writer) || reader.name === writer.name) return true;
    this.#budget.spend(reader.aliases.length + ((reader.name.length + writer.name.length) >> 4));
    return unqualified(reader) === unqualified(writer) || reader.aliases.includes(writer.name);
  }

  #compareFields(reader: AvroRecord, writer: AvroRecord): void {
    this.#budget.spend(reader.fields.length + writer.fields.length);
    const written = new Map(writer.fields.map((field) => [field.name, field]));
    for (const field of reader.fields) {
      this.#budget.spend(field.aliases.length);
      const path = `${reader.name}.${field.name}`;
      const source = written.get(field.name) ?? written.get(field.aliases.find((alias) => written.has(alias)) ?? "");
      if (source !== undefined) this.#compare(field.type, source.type, path);
      else if (field.default === undefined)
        this.#findings.add("READER_FIELD_MISSING_DEFAULT_VALUE", path, "the writer lacks it, and it has no default");
    }
  }

  #compareSymbols(reader: AvroEnum, writer: AvroEnum, path: string): void {
    if (reader.default !== undefined) return;
    this.#budget.spend(reader.symbols.length + writer.symbols.length);
    const known = new Set(reader.symbols);
    const missing = brief(writer.symbols.filter((symbol) => !known.has(symbol)).join(", "));
    if (missing !== "")
      this.#findings.add("MISSING_ENUM_SYMBOLS", path, `the reader's enum lacks ${missing}, and has no default`);
  }

  #isFirstVisit(reader: AvroNamed, writer: AvroNamed): boolean {
    const writers = this.#seen.get(reader) ?? new Set();
    if (writers.has(writer)) return false;
    this.#seen.set(reader, writers.add(writer));
    return true;
  }
}

function logicalName(type: AvroType): string | undefined {
  if (type.kind === "union") return undefined;
  const { logicalType, precision, scale } = type.attributes;
  const size = type.kind === "fixed" ? type.size : undefined;
  return logicalTypeOf({ type: type.kind, logicalType, precision, scale, size })?.name;
}

function unqualified({ name }: AvroNamed): string {
  return name.slice(name.lastIndexOf(".") + 1);
}

function describe(type: AvroType): string {
  return "name" in type ? `${type.kind} ${brief(type.name)}` : type.kind;
}
