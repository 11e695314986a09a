// Reads and normalizes the JSON text of Avro schemas and JSON Schemas.

import { Budget, brief, invalidSchema, schemaLimits } from "./limits.ts";

export type Json = null | boolean | number | string | readonly Json[] | JsonObject;
export interface JsonObject {
  readonly [key: string]: Json | undefined;
}

export interface JsonText {
  readonly value: Json;
  /** The JSON text without whitespace. Numbers keep every digit. */
  readonly compact: string;
  /** The numbers that `value` may hold inexactly, such as the largest long. */
  readonly longNumbers: readonly string[];
}

export function isJsonObject(value: Json | undefined): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

export function isJsonArray(value: Json | undefined): value is readonly Json[] {
  return Array.isArray(value);
}

/** Reads an object's own property. A key that comes from a schema may be "constructor" or "__proto__". */
export function ownValue(object: JsonObject, key: string): Json | undefined {
  return Object.hasOwn(object, key) ? object[key] : undefined;
}

export function readJson(text: string, budget: Budget = new Budget()): JsonText {
  const longNumbers: string[] = [];
  const token = /[":[\]{}]|\s+|[-\d][-+.\deE]*/g;
  let [compact, copied, depth] = ["", 0, 0];
  for (let match = token.exec(text); match !== null; match = token.exec(text)) {
    const [found] = match;
    budget.spend(3);
    if (found === '"') token.lastIndex = endOfString(text, token.lastIndex);
    // A member costs more than an item, since it is hashed and sorted.
    else if (found === ":") budget.spend(4);
    else if (found === "]" || found === "}") depth--;
    else if (found === "[" || found === "{") {
      if (++depth > schemaLimits.depthMax) throw invalidSchema(`the schema nests deeper than ${schemaLimits.depthMax}`);
    } else if (found.trim() === "") {
      compact += text.slice(copied, match.index);
      copied = token.lastIndex;
    } else if (found.length > 15 || !Number.isFinite(Number(found))) longNumbers.push(found);
  }
  try {
    return { value: JSON.parse(text) as Json, compact: compact + text.slice(copied), longNumbers };
  } catch (error) {
    throw invalidSchema(`the schema is not JSON: ${brief((error as Error).message)}`);
  }
}

function endOfString(text: string, start: number): number {
  let at = start;
  while (at < text.length && text[at] !== '"') at += text[at] === "\\" ? 2 : 1;
  return at + 1;
}

/** JSON with sorted keys, so that equal values have equal text. */
export function sortedJson(value: Json): string {
  if (isJsonArray(value)) return `[${value.map(sortedJson).join(",")}]`;
  if (!isJsonObject(value)) return JSON.stringify(value);
  const keys = Object.keys(value).filter((key) => value[key] !== undefined);
  const members = keys.sort().map((key) => `${JSON.stringify(key)}:${sortedJson(value[key] as Json)}`);
  return `{${members.join(",")}}`;
}
