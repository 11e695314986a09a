// Parses Avro schemas into types, and gives their normal form.

import { isJsonArray, isJsonObject, type Json, type JsonObject, ownValue } from "../json-text.ts";
import { type Budget, brief, invalidSchema, schemaLimits } from "../limits.ts";
import {
  type AvroField,
  type AvroNamed,
  type AvroRecord,
  type AvroType,
  avroPrimitives,
  avroTypeName,
} from "./avro-type.ts";

const identifier = /^[\p{L}_][\p{L}\p{N}_]*$/u;

/** A parsed Avro type and its normal form, which is its definition with full names and without redundant wrappers. */
export interface AvroDefinition {
  readonly type: AvroType;
  readonly normal: Json;
}

/** An invalid name or default in an Avro schema. Old registries accepted these, so only new schemas must avoid them. */
export interface AvroFlaw {
  /** Identifies the flaw, so that it is recognized in another version of the schema. */
  readonly key: string;
  readonly message: string;
}

/** Parses a schema's dependencies and then the schema, which share one set of names. */
export class AvroParser {
  readonly #budget: Budget;
  readonly #named = new Map<string, AvroNamed>();
  /** The type names that the most recently parsed schema defines. */
  readonly #defined = new Set<string>();
  #defaults: { readonly path: string; readonly field: AvroField }[] = [];
  #invalidNames: { readonly name: string; readonly path: string }[] = [];

  constructor(budget: Budget) {
    this.#budget = budget;
  }

  parseDocument(json: Json): AvroDefinition {
    this.#defined.clear();
    this.#defaults = [];
    this.#invalidNames = [];
    return this.#parse(json, "", "the schema");
  }

  /** Returns the invalid names and defaults of the most recently parsed schema. */
  flaws(): AvroFlaw[] {
    const flaw = (path: string, text: string, problem: string): AvroFlaw => ({
      key: `${path} ${text}`,
      message: `${brief(path)}: ${problem}`,
    });
    const names = this.#invalidNames.map(({ name, path }) =>
      flaw(path, name, `${JSON.stringify(brief(name))} is not a valid name`),
    );
    const misfits = this.#defaults.filter(({ field }) => !this.#accepts(field.type, field.default as Json));
    const defaults = misfits.map(({ path, field }) => {
      const text = JSON.stringify(field.default);
      return flaw(path, text, `its default ${brief(text)} is not of its type`);
    });
    return [...names, ...defaults];
  }

  #parse(json: Json | undefined, namespace: string, path: string): AvroDefinition {
    this.#budget.spend(4 + (namespace.length >> 4));
    if (typeof json === "string") return this.#parse({ type: json }, namespace, path);
    if (isJsonArray(json)) return this.#union(json, namespace, path);
    if (!isJsonObject(json) || json.type === undefined) return fail(path, "it has no type");
    const { type: kind, ...attributes } = json;
    if (typeof kind !== "string") return fail(path, 'its "type" must be a name here');
    const primitive = avroPrimitives.find((name) => name === kind);
    if (primitive !== undefined)
      return { type: { kind: primitive, attributes }, normal: Object.keys(attributes).length === 0 ? kind : json };
    if (kind === "array") {
      const { items, ...rest } = attributes;
      const { type, normal } = this.#parse(items, namespace, path);
      return { type: { kind, items: type, attributes: rest }, normal: { ...json, items: normal } };
    }
    if (kind === "map") {
      const { values, ...rest } = attributes;
      const { type, normal } = this.#parse(values, namespace, path);
      return { type: { kind, values: type, attributes: rest }, normal: { ...json, values: normal } };
    }
    if (["record", "error", "enum", "fixed"].includes(kind)) return this.#define(json, namespace, path);
    const type = this.#named.get(qualify(kind, namespace)) ?? this.#named.get(kind);
    if (type === undefined) return fail(path, `type ${brief(kind)} is not defined; is a reference missing?`);
    this.#budget.spend(type.name.length >> 4);
    return { type, normal: type.name };
  }

  #union(json: readonly Json[], namespace: string, path: string): AvroDefinition {
    const parsed = json.map((branch) => this.#parse(branch, namespace, path));
    const branches = parsed.map(({ type }) => type);
    if (branches.some(({ kind }) => kind === "union")) fail(path, "a union cannot hold a union");
    checkDistinct(branches.map(avroTypeName), path, "union branch");
    return { type: { kind: "union", branches }, normal: parsed.map(({ normal }) => normal) };
  }

  #define(json: JsonObject, enclosing: string, path: string): AvroDefinition {
    const { type: kind, name: written, namespace: declared, aliases: writtenAliases, ...rest } = json;
    if (typeof written !== "string") return fail(path, `its ${kind} has no name`);
    const name = qualify(written, typeof declared === "string" ? declared : enclosing);
    const namespace = name.slice(0, Math.max(0, name.lastIndexOf(".")));
    if (name.length > schemaLimits.nameCharactersMax) fail(name, "the name is too long");
    this.#noteName(name.slice(name.lastIndexOf(".") + 1), path);
    if (avroPrimitives.some((primitive) => primitive === name)) fail(name, "a primitive type has this name");
    if (this.#defined.has(name)) fail(name, "it is defined twice");
    const aliases = stringsOf(writtenAliases ?? [], name, "aliases").map((alias) => qualify(alias, namespace));
    this.#budget.spend(aliases.length * (1 + (namespace.length >> 4)));
    const normal = { ...rest, type: kind, name, aliases: aliases.length > 0 ? aliases.toSorted() : undefined };
    const declare = <Type extends AvroNamed>(type: Type): Type => {
      this.#defined.add(name);
      this.#named.set(name, type);
      return type;
    };
    if (kind === "fixed") {
      const { size, ...attributes } = rest;
      if (typeof size !== "number" || size !== (size | 0) || size < 0) return fail(name, "its size is invalid");
      return { type: declare({ kind, name, aliases, size, attributes }), normal };
    }
    if (kind === "enum") {
      const { symbols: writtenSymbols, default: writtenDefault, ...attributes } = rest;
      const symbols = stringsOf(writtenSymbols, name, "symbols");
      for (const symbol of symbols) this.#noteName(symbol, name);
      checkDistinct(symbols, name, "symbol");
      const fallback = symbols.find((symbol) => symbol === writtenDefault);
      if (fallback === undefined && typeof writtenDefault === "string") fail(name, "its default is not a symbol");
      return { type: declare({ kind, name, aliases, symbols, default: fallback, attributes }), normal };
    }
    const { fields: writtenFields, ...attributes } = rest;
    if (!isJsonArray(writtenFields)) return fail(name, 'its "fields" must be an array');
    const fields: AvroField[] = [];
    const type = declare<AvroRecord>({ kind: "record", name, aliases, fields, attributes });
    const normalFields = writtenFields.map((field) => this.#addField(fields, field, namespace, name));
    checkDistinct(
      fields.map((field) => field.name),
      name,
      "field",
    );
    return { type, normal: { ...normal, fields: normalFields } };
  }

  /**
   * Parses a record's field, and adds it to `fields`.
   * @returns the field's normal form.
   */
  #addField(fields: AvroField[], json: Json, namespace: string, record: string): Json {
    if (!isJsonObject(json) || typeof json.name !== "string") return fail(record, "a field has no name");
    const { name, type: written, aliases: writtenAliases, default: fallback, ...attributes } = json;
    const path = `${record}.${name}`;
    this.#noteName(name, record);
    const { type, normal } = this.#parse(written, namespace, path);
    const aliases = stringsOf(writtenAliases ?? [], path, "aliases");
    const field = { name, aliases, type, default: fallback, attributes };
    fields.push(field);
    if (fallback !== undefined) this.#defaults.push({ path, field });
    const order = json.order === "ascending" ? undefined : json.order;
    return { ...json, type: normal, order, aliases: aliases.length > 0 ? aliases.toSorted() : undefined };
  }

  #noteName(name: string, path: string): void {
    if (name.length > schemaLimits.nameCharactersMax) fail(path, "a name is too long");
    if (!identifier.test(name)) this.#invalidNames.push({ name, path });
  }

  #accepts(type: AvroType, value: Json): boolean {
    this.#budget.spend();
    switch (type.kind) {
      case "null":
        return value === null;
      case "boolean":
        return typeof value === "boolean";
      case "int":
        return typeof value === "number" && value === (value | 0);
      case "long":
        return Number.isInteger(value);
      case "float":
      case "double":
        return typeof value === "number" || value === "NaN" || value === "Infinity" || value === "-Infinity";
      case "array":
        return isJsonArray(value) && value.every((item) => this.#accepts(type.items, item));
      case "map": {
        if (!isJsonObject(value)) return false;
        const items = Object.values(value) as Json[];
        this.#budget.spend(items.length);
        return items.every((item) => this.#accepts(type.values, item));
      }
      case "union":
        return type.branches.some((branch) => this.#accepts(branch, value));
      case "record":
        this.#budget.spend(type.fields.length);
        return (
          isJsonObject(value) &&
          type.fields.every((field) => {
            const member = ownValue(value, field.name);
            return member === undefined ? field.default !== undefined : this.#accepts(field.type, member);
          })
        );
      default:
        return typeof value === "string";
    }
  }
}

function qualify(name: string, namespace: string): string {
  return name.includes(".") || namespace === "" ? name : `${namespace}.${name}`;
}

function stringsOf(json: Json | undefined, path: string, key: string): readonly string[] {
  if (isJsonArray(json) && json.every((item) => typeof item === "string")) return json;
  return fail(path, `its "${key}" must be an array of strings`);
}

function checkDistinct(names: readonly string[], path: string, what: string): void {
  const seen = new Set<string>();
  for (const name of names) {
    if (seen.has(name)) fail(path, `${what} ${brief(name)} appears twice`);
    seen.add(name);
  }
}

function fail(path: string, problem: string): never {
  throw invalidSchema(`${brief(path)}: ${problem}`);
}
