// Compares the properties and items of two JSON Schema nodes, with Confluent's open and closed content models.

import type { Incompatibility } from "@varve/api";
import { isJsonArray, isJsonObject, type Json, type JsonObject, ownValue } from "../json-text.ts";
import { type Budget, brief } from "../limits.ts";
import type { JsonSchemaNode } from "./json-schema-node.ts";
import type { Patterns } from "./patterns.ts";

/** What is needed to compare a reader's subschema with a writer's. Paths are relative to that pair. */
export interface PairContext {
  readonly budget: Budget;
  readonly patterns: Patterns;
  check(reader: JsonSchemaNode, writer: JsonSchemaNode, path: string): readonly Incompatibility[];
  /** Compares two nested subschemas, and reports their incompatibilities instead of returning them. */
  descend(reader: JsonSchemaNode, writer: JsonSchemaNode, path: string): void;
  report(rule: string, path: string, message: string): void;
}

export const mapOf = (value: Json | undefined): JsonObject => (isJsonObject(value) ? value : {});
const nodeOf = (value: Json | undefined): JsonSchemaNode => (value ?? true) as JsonSchemaNode;
export const namesOf = (value: Json | undefined): readonly string[] => (isJsonArray(value) ? (value as string[]) : []);

export function compareObjects(reader: JsonObject, writer: JsonObject, context: PairContext): void {
  const [read, written] = [mapOf(reader.properties), mapOf(writer.properties)];
  for (const name of new Set([...Object.keys(read), ...Object.keys(written)])) {
    const path = `properties/${name}`;
    const known = schemasOfProperty(writer, name, false, context);
    for (const needed of schemasOfProperty(reader, name, true, context)) {
      if (known.some((schema) => context.check(needed, schema, path).length === 0)) continue;
      const first = known[0] ?? true;
      if (Object.hasOwn(read, name) && Object.hasOwn(written, name)) context.descend(needed, first, path);
      else reportUnpaired("PROPERTY", Object.hasOwn(read, name) ? "added" : "removed", needed, first, path, context);
    }
  }
  compareUndeclared(reader, writer, context);
  const required = new Set(namesOf(writer.required));
  context.budget.spend(required.size + namesOf(reader.required).length);
  for (const name of namesOf(reader.required)) {
    if (required.has(name) || mapOf(ownValue(read, name)).default !== undefined) continue;
    const isNew = !Object.hasOwn(written, name) && nodeOf(writer.additionalProperties) !== true;
    const rule = isNew ? "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL" : "REQUIRED_ATTRIBUTE_ADDED";
    context.report(rule, `properties/${name}`, "only the reader requires it, and it has no default");
  }
  compareDependencies(reader, writer, context);
  if (reader.propertyNames !== undefined) compareNames(nodeOf(reader.propertyNames), writer, context);
}

function compareNames(needed: JsonSchemaNode, writer: JsonObject, context: PairContext): void {
  const [path, written] = ["propertyNames", nodeOf(writer.propertyNames)];
  if (context.check(needed, written, path).length === 0) return;
  // Names are strings, whether or not the writer says so.
  const own = typeof written === "object" && written.$ref === undefined ? written : {};
  context.descend(needed, { ...own, type: "string" }, path);
}

/**
 * Returns the subschemas of `node` that apply to the property `name`.
 * @param ifUnsure whether to include the schemas that depend on a pattern that cannot be run.
 */
function schemasOfProperty(node: JsonObject, name: string, ifUnsure: boolean, context: PairContext): JsonSchemaNode[] {
  context.budget.spend(2);
  const declared = ownValue(mapOf(node.properties), name);
  const schemas = declared === undefined ? [] : [nodeOf(declared)];
  let isAdditional = declared === undefined;
  for (const [pattern, schema] of Object.entries(mapOf(node.patternProperties))) {
    const matches = context.patterns.matches(pattern, name);
    if (matches ?? ifUnsure) schemas.push(nodeOf(schema));
    if (matches ?? !ifUnsure) isAdditional = false;
  }
  if (isAdditional) schemas.push(nodeOf(node.additionalProperties));
  return schemas.length === 0 ? [true] : schemas;
}

/**
 * Compares how two schemas treat the properties that neither declares by name. `patternProperties` are paired by
 * their text.
 */
function compareUndeclared(reader: JsonObject, writer: JsonObject, context: PairContext): void {
  const [read, written] = [mapOf(reader.patternProperties), mapOf(writer.patternProperties)];
  const [readRest, writtenRest] = [nodeOf(reader.additionalProperties), nodeOf(writer.additionalProperties)];
  for (const pattern of new Set([...Object.keys(read), ...Object.keys(written)])) {
    const [needed, known] = [ownValue(read, pattern) ?? readRest, ownValue(written, pattern) ?? writtenRest];
    context.descend(nodeOf(needed), nodeOf(known), `patternProperties/${pattern}`);
  }
  const keyword = readRest === reader.unevaluatedProperties ? "unevaluatedProperties" : "additionalProperties";
  compareRest("PROPERTIES", readRest, writtenRest, keyword, context);
}

function compareDependencies(reader: JsonObject, writer: JsonObject, context: PairContext): void {
  for (const keyword of ["dependencies", "dependentRequired", "dependentSchemas"]) {
    for (const [name, needed] of Object.entries(mapOf(reader[keyword]))) {
      const path = `${keyword}/${name}`;
      const known = ownValue(mapOf(writer[keyword]), name) ?? ownValue(mapOf(writer.dependencies), name);
      if (!isJsonArray(needed)) {
        context.descend(nodeOf(needed), isJsonArray(known) ? true : nodeOf(known), path);
        continue;
      }
      const names = new Set(namesOf(known));
      context.budget.spend(1 + needed.length + names.size);
      const missing = brief(
        namesOf(needed)
          .filter((other) => !names.has(other))
          .join(", "),
      );
      const rule = `DEPENDENCY_ARRAY_${known === undefined ? "ADDED" : "EXTENDED"}`;
      if (missing !== "") context.report(rule, path, `only the reader needs ${missing} with it`);
    }
  }
}

export function compareArrays(reader: JsonObject, writer: JsonObject, context: PairContext): void {
  const [read, written] = [itemsOf(reader), itemsOf(writer)];
  for (let index = 0; index < Math.max(read.tuple.length, written.tuple.length); index++) {
    const [needed, known] = [read.tuple[index] ?? read.rest, written.tuple[index] ?? written.rest];
    const path = `items/${index}`;
    if (index < read.tuple.length && index < written.tuple.length) context.descend(needed, known, path);
    else if (context.check(needed, known, path).length > 0)
      reportUnpaired("ITEM", index < read.tuple.length ? "added" : "removed", needed, known, path, context);
  }
  if (read.tuple.length + written.tuple.length === 0) context.descend(read.rest, written.rest, "items");
  else compareRest("ITEMS", read.rest, written.rest, "additionalItems", context);
  if (reader.contains !== undefined) compareContains(reader, writer, context);
}

function compareContains(reader: JsonObject, writer: JsonObject, context: PairContext): void {
  const [read, written] = [nodeOf(reader.contains), nodeOf(writer.contains)];
  const bounds: JsonObject = writer.contains === undefined ? { minContains: 0 } : writer;
  const [min, writtenMin] = [Number(reader.minContains ?? 1), Number(bounds.minContains ?? 1)];
  if (min > writtenMin) {
    const rule = `MIN_CONTAINS_${bounds.minContains === undefined || writtenMin === 0 ? "ADDED" : "INCREASED"}`;
    context.report(rule, "minContains", `the reader needs ${min} matching items, the writer ${writtenMin}`);
  } else if (min > 0) context.descend(read, written, "contains");
  const max = Number(reader.maxContains ?? Infinity);
  if (max >= Number(writer.maxItems ?? Infinity)) return;
  if (max < Number(bounds.maxContains ?? Infinity) || context.check(written, read, "contains").length > 0) {
    const rule = `MAX_CONTAINS_${bounds.maxContains === undefined ? "ADDED" : "DECREASED"}`;
    context.report(rule, "maxContains", `the writer allows more than ${max} matching items`);
  }
}

export function itemsOf(node: JsonObject): { tuple: readonly JsonSchemaNode[]; rest: JsonSchemaNode } {
  if (isJsonArray(node.items)) return { tuple: node.items as JsonSchemaNode[], rest: nodeOf(node.additionalItems) };
  return { tuple: (node.prefixItems ?? []) as JsonSchemaNode[], rest: nodeOf(node.items) };
}

function compareRest(what: string, read: JsonSchemaNode, written: JsonSchemaNode, path: string, context: PairContext) {
  if (read !== false && written !== true) context.descend(read, written, path);
  else if (context.check(read, written, path).length > 0) {
    const rule = `ADDITIONAL_${what}_${read === false ? "REMOVED" : "NARROWED"}`;
    context.report(rule, path, `the writer allows further ${what.toLowerCase()} that the reader rejects`);
  }
}

/** Reports a property or array item that only one of the two compared schemas declares. */
function reportUnpaired(
  what: string,
  change: "added" | "removed",
  needed: JsonSchemaNode,
  known: JsonSchemaNode,
  path: string,
  { report }: PairContext,
): void {
  if (change === "added" && known === true) {
    const advice = what === "PROPERTY" ? '; start a subject with "additionalProperties": false to add properties' : "";
    report(`${what}_ADDED_TO_OPEN_CONTENT_MODEL`, path, `the writer allows any value here${advice}`);
  } else if (change === "removed" && needed === false) {
    report(`${what}_REMOVED_FROM_CLOSED_CONTENT_MODEL`, path, "the reader lacks it, and allows no others");
  } else {
    const rule = `${what}_${change.toUpperCase()}_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL`;
    report(rule, path, "the writer allows values here that the reader rejects");
  }
}
