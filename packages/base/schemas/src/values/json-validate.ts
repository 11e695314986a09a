// Validates a value against a JSON Schema of draft 4 to 2020-12, in a bounded number of steps.
// `format` is an annotation, as the later drafts say.

import type { JsonSchema, JsonSchemaNode } from "../json/json-schema-node.ts";
import { type Json, type JsonObject, ownValue, sortedJson } from "../json-text.ts";
import { Budget, isObject, LimitError, mismatch, ValueError } from "./value.ts";

/** Tests text against a schema's `pattern`. @throws if the pattern is invalid. */
export type PatternTest = (pattern: string, text: string) => boolean;

/**
 * The property names or array indexes that a subschema has evaluated, for `unevaluatedProperties` and
 * `unevaluatedItems`.
 */
type Seen = Set<string | number>;

/** What a failed subschema costs from the validation budget. Creating its error takes as long as this many steps. */
const failureSteps = 50;

/**
 * Validates a value against a JSON Schema.
 * @throws {ValueError} with the path of the first problem.
 */
export function validateJson(schema: JsonSchema, value: Json, testPattern: PatternTest): void {
  new Validator(schema, testPattern).check(schema.root, value, 0);
}

class Validator {
  readonly #targets: JsonSchema["targets"];
  readonly #testPattern: PatternTest;
  readonly #budget = Budget.forEncoding();

  constructor({ targets }: JsonSchema, testPattern: PatternTest) {
    this.#targets = targets;
    this.#testPattern = testPattern;
  }

  check(schema: Json | undefined, value: Json, depth: number): Seen {
    const seen: Seen = new Set();
    this.#budget.spend(2, depth);
    if (schema === false) throw new ValueError("the schema allows no value here");
    if (schema === true || schema === undefined) return seen;
    const node = schema as JsonObject;
    const types = [node.type ?? []].flat() as readonly string[];
    if (types.length > 0 && !types.some((type) => hasType(value, type))) throw mismatch(types.join(" or "), value);
    for (const options of [node.enum, node.const === undefined ? undefined : [node.const]] as (Json[] | undefined)[]) {
      const text = options && this.#text(value);
      if (options?.some((option) => this.#text(option) === text) === false)
        throw new ValueError(`expected one of ${sortedJson(options).slice(0, 300)}`);
    }
    if (typeof value === "number") checkNumber(node, value);
    else if (typeof value === "string") this.#checkString(node, value);
    else if (Array.isArray(value)) this.#checkArray(node, value, seen, depth);
    else if (isObject(value)) this.#checkObject(node, value as JsonObject, seen, depth);
    this.#checkCombined(node, value, seen, depth);
    const rest = Array.isArray(value) ? node.unevaluatedItems : node.unevaluatedProperties;
    if (rest === undefined || typeof value !== "object" || value === null) return seen;
    for (const [step, member] of Array.isArray(value) ? value.entries() : Object.entries(value))
      if (!seen.has(step)) this.#checkMember(rest, step, member, seen, depth);
    return seen;
  }

  /**
   * Checks the keywords that apply further subschemas to the same value, such as `$ref` and `anyOf`. Each adds
   * only a quarter of a nesting level, so a cycle of references ends while deep values still pass.
   */
  #checkCombined(node: JsonObject, value: Json, seen: Seen, outer: number): void {
    const depth = outer + 0.25;
    const merge = (more: Seen | undefined) => {
      this.#budget.spend(more?.size ?? 0);
      for (const step of more ?? []) seen.add(step);
      return more !== undefined;
    };
    const countOf = (options: Json) => (options as Json[]).filter((one) => merge(this.#try(one, value, depth))).length;
    const all: (Json | undefined)[] = [this.#targets.get(node), ...((node.allOf ?? []) as Json[])];
    if (node.if !== undefined) all.push(merge(this.#try(node.if, value, depth)) ? node.then : node.else);
    for (const keyword of isObject(value) ? ["dependencies", "dependentRequired", "dependentSchemas"] : []) {
      for (const [name, needs] of Object.entries(node[keyword] ?? {})) {
        this.#budget.spend(1);
        if (Object.hasOwn(value as object, name)) all.push(Array.isArray(needs) ? { required: needs } : needs);
      }
    }
    for (const part of all) if (part !== undefined) merge(this.check(part, value, depth));
    if (node.anyOf !== undefined && countOf(node.anyOf) === 0) throw new ValueError("it matches no schema of anyOf");
    const matches = node.oneOf === undefined ? 1 : countOf(node.oneOf);
    if (matches !== 1) throw new ValueError(`it matches ${matches} schemas of oneOf, instead of one`);
    if (node.not !== undefined && this.#try(node.not, value, depth))
      throw new ValueError("it matches the schema of not");
  }

  #checkString(node: JsonObject, text: string): void {
    if ((node.minLength ?? node.maxLength) !== undefined) {
      this.#budget.spend(text.length >> 3);
      checkCount([...text].length, node.minLength, node.maxLength, "characters");
    }
    if (typeof node.pattern === "string" && !this.#matches(node.pattern, text))
      throw new ValueError(`expected text that matches ${node.pattern.slice(0, 300)}`);
  }

  #checkArray(node: JsonObject, items: readonly Json[], seen: Seen, depth: number): void {
    checkCount(items.length, node.minItems, node.maxItems, "items");
    const [prefix = [], rest] = Array.isArray(node.items)
      ? [node.items, node.additionalItems]
      : [node.prefixItems as JsonSchemaNode[] | undefined, node.items];
    this.#budget.spend(items.length >> 3);
    for (const [index, item] of items.entries()) this.#checkMember(prefix[index] ?? rest, index, item, seen, depth);
    if (node.uniqueItems === true && new Set(items.map((item) => this.#text(item))).size < items.length)
      throw new ValueError("expected unique items");
    if (node.contains === undefined) return;
    const found = items.filter((item, index) => this.#try(node.contains, item, depth + 1) && seen.add(index));
    checkCount(found.length, node.minContains ?? 1, node.maxContains, "items that match contains");
  }

  #checkObject(node: JsonObject, object: JsonObject, seen: Seen, depth: number): void {
    const members = Object.entries(object) as [string, Json][];
    const patterns = Object.entries((node.patternProperties ?? {}) as JsonObject);
    const required = (node.required ?? []) as readonly string[];
    this.#budget.spend(members.length + patterns.length + required.length);
    checkCount(members.length, node.minProperties, node.maxProperties, "fields");
    const missing = required.find((name) => !Object.hasOwn(object, name));
    if (missing !== undefined) throw ValueError.within(missing, new ValueError("the required field is missing"));
    for (const [name, member] of members) {
      this.#checkMember(node.propertyNames, name, name, new Set(), depth);
      this.#checkMember(ownValue((node.properties ?? {}) as JsonObject, name), name, member, seen, depth);
      for (const [pattern, schema] of patterns)
        if (this.#matches(pattern, name)) this.#checkMember(schema, name, member, seen, depth);
      if (!seen.has(name)) this.#checkMember(node.additionalProperties, name, member, seen, depth);
    }
  }

  #checkMember(schema: Json | undefined, step: string | number, value: Json, seen: Seen, depth: number): void {
    if (schema === undefined) return;
    try {
      this.check(schema, value, depth + 1);
      seen.add(step);
    } catch (error) {
      throw ValueError.within(step, error);
    }
  }

  /**
   * Validates against a subschema, and returns the properties or items that it evaluated, or undefined if the
   * value is invalid.
   */
  #try(schema: Json | undefined, value: Json, depth: number): Seen | undefined {
    try {
      return this.check(schema, value, depth);
    } catch (error) {
      if (!(error instanceof ValueError) || error instanceof LimitError) throw error;
      this.#budget.spend(failureSteps);
      return undefined;
    }
  }

  #matches(pattern: string, text: string): boolean {
    this.#budget.spend(4 + Math.floor((pattern.length * text.length) / 16));
    try {
      return this.#testPattern(pattern, text);
    } catch (error) {
      throw new LimitError(`the pattern ${pattern.slice(0, 100)} cannot be run: ${(error as Error).message}`);
    }
  }

  #text(value: Json): string {
    const text = sortedJson(value);
    this.#budget.spend(1 + (text.length >> 3));
    return text;
  }
}

function hasType(value: Json, type: string): boolean {
  if (type === "integer") return Number.isInteger(value);
  return type === (value === null ? "null" : Array.isArray(value) ? "array" : typeof value);
}

function checkNumber({ minimum, maximum, exclusiveMinimum, exclusiveMaximum, multipleOf }: JsonObject, value: number) {
  // Draft 4 has booleans that make `minimum` and `maximum` exclusive.
  const above = exclusiveMinimum === true ? minimum : exclusiveMinimum;
  const below = exclusiveMaximum === true ? maximum : exclusiveMaximum;
  if (typeof minimum === "number" && value < minimum) throw new ValueError(`expected at least ${minimum}`);
  if (typeof maximum === "number" && value > maximum) throw new ValueError(`expected at most ${maximum}`);
  if (typeof above === "number" && value <= above) throw new ValueError(`expected more than ${above}`);
  if (typeof below === "number" && value >= below) throw new ValueError(`expected less than ${below}`);
  // 19.99 / 0.01 is not quite a whole number in floating point.
  if (typeof multipleOf === "number" && !Number.isInteger(Number((value / multipleOf).toPrecision(15))))
    throw new ValueError(`expected a multiple of ${multipleOf}`);
}

function checkCount(count: number, min: Json | undefined, max: Json | undefined, what: string): void {
  if (typeof min === "number" && count < min) throw new ValueError(`expected at least ${min} ${what}, got ${count}`);
  if (typeof max === "number" && count > max) throw new ValueError(`expected at most ${max} ${what}, got ${count}`);
}
