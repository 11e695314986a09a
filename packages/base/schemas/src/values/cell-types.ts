// Describes the fields of a schema of any format by what a cell of text may hold for them.

import { declaredKinds, enumOf, kindOf, valueKinds } from "../json/constraints.ts";
import type { JsonSchema, JsonSchemaNode } from "../json/json-schema-node.ts";
import { isJsonObject, type Json, type JsonObject } from "../json-text.ts";
import type { ParsedSchema } from "../schema.ts";
import { type AvroPlan, planAvro } from "./avro-plan.ts";
import { type FieldPlan, ProtobufPlan } from "./protobuf-plan.ts";

/**
 * What a text cell, as in a CSV file, may hold for a schema's field. "symbol" is text from a fixed set, "json" an
 * array or an object, and "digits" a number that stays text.
 */
export type CellKind = "text" | "symbol" | "boolean" | "integer" | "number" | "digits" | "json" | TimeKind;
export type TimeKind = "date" | "time" | "timestamp" | "local-timestamp";

export interface CellType {
  readonly kinds: readonly CellKind[];
  /** What an empty text cell stands for in this field. Undefined if the field's type has no such value. */
  readonly empty: "null" | "absent" | undefined;
  /** For a timestamp that is stored as a number, how many of its units make a second. */
  readonly unitsPerSecond?: number | undefined;
  /** For a record type, the cell types of its fields by name. */
  readonly fields?: ReadonlyMap<string, CellType> | undefined;
}

const unitsPerSecond: Readonly<Record<string, number>> = { millis: 1e3, micros: 1e6, nanos: 1e9 };
/** The deepest nesting of JSON Schema references and combinators that is followed for one field. */
const nestingMax = 32;

/**
 * Describes what a text cell, as in a CSV file, may hold for each of a schema's fields.
 * @param message a Protobuf message's name; by default the first.
 * @throws {ValueError} if there is no such message.
 */
export function cellTypeOf(schema: ParsedSchema, message: string | undefined): CellType {
  if (schema.format === "AVRO") return avroCell(planAvro(schema), true);
  if (schema.format === "JSON") return new JsonCells(schema).root();
  const plan = new ProtobufPlan(schema, "COUNTED");
  const { byName } = plan.message(plan.messagesAt(plan.indexesOf(message))[0]!.fullName);
  const types = new Map([...byName.values()].map((field) => [field, protobufCell(plan, field)]));
  const fields = new Map([...byName].map(([name, field]) => [name, types.get(field)!]));
  return { kinds: ["json"], empty: undefined, fields };
}

function avroCell(type: AvroPlan, isRoot: boolean, hasDefault = false): CellType {
  const branches = type.kind === "union" ? type.branches : [type];
  const kinds = branches.flatMap(avroKinds);
  const records = isRoot ? branches.filter((branch) => branch.kind === "record") : [];
  const fields = records.length === 1 ? [...records[0]!.fields.values()] : undefined;
  const unit = branches.map(({ logical }) => logical?.name.split("timestamp-")[1]).find(Boolean);
  const isDefaulted = hasDefault && !kinds.includes("text");
  return {
    kinds,
    empty: branches.some(({ kind }) => kind === "null") ? "null" : isDefaulted ? "absent" : undefined,
    unitsPerSecond: unitsPerSecond[unit ?? ""],
    fields: fields && new Map(fields.map((it) => [it.name, avroCell(it.type, false, it.default !== undefined)])),
  };
}

function avroKinds({ kind, logical }: AvroPlan): CellKind[] {
  const time = /^(date|time|timestamp|local-timestamp)(?:-|$)/.exec(logical?.name ?? "")?.[1];
  if (time !== undefined) return [time as TimeKind];
  if (logical !== undefined) return [logical.name === "uuid" ? "symbol" : "digits"];
  if (kind === "null") return [];
  if (kind === "string" || kind === "bytes") return ["text"];
  if (kind === "enum" || kind === "fixed") return ["symbol"];
  if (kind === "int" || kind === "long") return ["integer"];
  return [kind === "float" || kind === "double" ? "digits" : kind === "boolean" ? kind : "json"];
}

function protobufCell(plan: ProtobufPlan, field: FieldPlan): CellType {
  return { kinds: protobufKinds(plan, field), empty: field.label === "required" ? undefined : "absent" };
}

function protobufKinds(plan: ProtobufPlan, { type, typeName, label }: FieldPlan): CellKind[] {
  if (label === "repeated" || type === "group") return ["json"];
  if (type === "message") {
    const { shownAs, byName } = plan.message(typeName);
    const wrapped = shownAs === "value" ? byName.get("value") : undefined;
    if (wrapped !== undefined && wrapped.type !== "message") return protobufKinds(plan, wrapped);
    return [shownAs === "time" ? "timestamp" : "json"];
  }
  if (type === "string" || type === "bytes") return ["text"];
  if (type === "enum") return ["integer", "symbol"];
  return [type === "bool" ? "boolean" : type === "float" || type === "double" ? "digits" : "integer"];
}

class JsonCells {
  readonly #schema: JsonSchema;
  readonly #kinds = new Map<JsonObject, readonly string[]>();

  constructor(schema: JsonSchema) {
    this.#schema = schema;
  }

  root(): CellType {
    const nodes = this.#around(this.#schema.root, true);
    const required = new Set(this.#around(this.#schema.root, false).flatMap((node) => node.required ?? []));
    const declared = nodes.flatMap(({ properties }) => Object.entries((properties ?? {}) as JsonObject));
    const fields = new Map<string, CellType>();
    for (const name of new Set(declared.map(([own]) => own))) {
      // A property that is declared several times takes the types that any declaration names.
      const all = declared.flatMap(([own, node]) => (own === name ? [node as JsonSchemaNode] : []));
      const typed = all.filter((node) => this.#kindsOf(node, 0).length < valueKinds.length);
      fields.set(name, this.#cell({ anyOf: typed.length > 0 ? typed : all }, !required.has(name)));
    }
    return { ...this.#cell(this.#schema.root, false), fields };
  }

  #cell(node: JsonSchemaNode, isOptional: boolean): CellType {
    const own = this.#kindsOf(node, 0);
    if (own.length === valueKinds.length) return { kinds: ["text"], empty: undefined };
    const kinds = own.flatMap((kind): CellKind[] =>
      kind === "null"
        ? []
        : kind === "string"
          ? ["text"]
          : kind === "array" || kind === "object"
            ? ["json"]
            : [kind as CellKind],
    );
    const restricts = (it: JsonObject): boolean =>
      enumOf(it)?.includes("") === false || Boolean(it.minLength) || (it.pattern ?? it.format) !== undefined;
    const isAnyText = kinds.includes("text") && !this.#around(node, true).some(restricts);
    return { kinds, empty: own.includes("null") ? "null" : isOptional && !isAnyText ? "absent" : undefined };
  }

  #kindsOf(node: JsonSchemaNode, depth: number): readonly string[] {
    if (node === false) return [];
    if (node === true || depth > nestingMax) return valueKinds;
    const known = this.#kinds.get(node);
    if (known !== undefined) return known;
    const below = (child: Json): readonly string[] => this.#kindsOf(child as JsonSchemaNode, depth + 1);
    const limits = [
      ...[this.#schema.targets.get(node) ?? true, ...((node.allOf ?? []) as Json[])].map(below),
      ...[node.anyOf, node.oneOf].map((branches) => (branches as Json[] | undefined)?.flatMap(below)),
      enumOf(node)?.map(kindOf),
    ];
    const kinds = declaredKinds(node).filter((kind) => limits.every((limit) => limit?.includes(kind) ?? true));
    this.#kinds.set(node, kinds);
    return kinds;
  }

  /** Returns `root` and the subschemas that apply to the same value, optionally including alternative branches. */
  #around(root: JsonSchemaNode, withBranches: boolean): JsonObject[] {
    const nodes = new Set<Json | undefined>([root]);
    for (const node of nodes) {
      if (!isJsonObject(node)) continue;
      const branches = withBranches ? [node.anyOf, node.oneOf, node.then, node.else] : [];
      for (const next of [this.#schema.targets.get(node), node.allOf, ...branches].flat()) nodes.add(next);
    }
    return [...nodes].filter(isJsonObject);
  }
}
