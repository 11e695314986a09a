// Finds the subschemas of two JSON Schemas that differ only in annotations, in time linear in the pairs that it visits.

import { isJsonArray, isJsonObject, type Json, type JsonObject, sortedJson } from "../json-text.ts";
import type { Budget } from "../limits.ts";
import type { JsonSchema, JsonSchemaNode } from "./json-schema-node.ts";
import { subschemaKeywords, subschemaMapKeywords } from "./parse.ts";

/** Matches the JSON Schema keywords that validate a value and hold no subschema. */
const assertion =
  /^(type|enum|const|required|dependentRequired|pattern|multipleOf|uniqueItems|(exclusiveM|m)(in|ax)imum|m(in|ax)(Length|Items|Properties|Contains))$/;

interface Shape {
  /**
   * An id that subschemas share if their own keywords are equal, ignoring nested subschemas. Their nested
   * subschemas can then be compared by position.
   */
  readonly id: number;
  readonly children: readonly JsonSchemaNode[];
}

interface Pair {
  readonly left: Shape;
  readonly right: Shape;
  isSame: boolean;
  /** The pairs of subschemas that contain this pair. If this pair's two subschemas differ, so do theirs. */
  readonly parents: Pair[];
}

export class Sameness {
  readonly #targets: JsonSchema["targets"];
  readonly #budget: Budget;
  readonly #ids = new Map<string, number>();
  readonly #shapes = new Map<JsonSchemaNode, Shape>();
  readonly #pairs = new Map<Shape, Map<Shape, Pair>>();

  constructor(targets: JsonSchema["targets"], budget: Budget) {
    this.#targets = targets;
    this.#budget = budget;
  }

  /**
   * Whether two subschemas differ only in annotations. It follows references, including cycles. Comparing a schema
   * with its copy costs fewer steps than parsing one did.
   */
  isSame(left: JsonSchemaNode, right: JsonSchemaNode): boolean {
    const created: Pair[] = [];
    const root = this.#pairOf(left, right, created);
    if (root === undefined) return false;
    const different = new Set<Pair>();
    for (const pair of created) {
      for (const [index, child] of pair.left.children.entries()) {
        const below = this.#pairOf(child, pair.right.children[index] as JsonSchemaNode, created);
        if (below?.isSame === true) below.parents.push(pair);
        else different.add(pair);
      }
    }
    for (const pair of different) {
      pair.isSame = false;
      for (const parent of pair.parents) different.add(parent);
    }
    return root.isSame;
  }

  /**
   * Finds or creates the entry for comparing two subschemas.
   * @returns undefined if the nodes' own keywords differ.
   */
  #pairOf(leftNode: JsonSchemaNode, rightNode: JsonSchemaNode, created: Pair[]): Pair | undefined {
    this.#budget.spend(2);
    const [left, right] = [this.#shapeOf(leftNode), this.#shapeOf(rightNode)];
    if (left.id !== right.id) return undefined;
    const pairs = this.#pairs.get(left) ?? new Map<Shape, Pair>();
    const pair = pairs.get(right) ?? { left, right, isSame: true, parents: [] };
    if (!pairs.has(right)) created.push(pair);
    this.#pairs.set(left, pairs.set(right, pair));
    return pair;
  }

  #shapeOf(node: JsonSchemaNode): Shape {
    const known = this.#shapes.get(node);
    if (known !== undefined) return known;
    const children: JsonSchemaNode[] = [];
    const text = node === false ? "false" : this.#outline(node === true ? {} : node, children);
    if (!this.#ids.has(text)) this.#ids.set(text, this.#ids.size);
    const shape = { id: this.#ids.get(text) as number, children };
    this.#shapes.set(node, shape);
    return shape;
  }

  /**
   * Returns a subschema's validating keywords as text, with a 0 in place of each nested subschema. Adds those to
   * `children`.
   */
  #outline(node: JsonObject, children: JsonSchemaNode[]): string {
    const placeholder = (value: Json | undefined): Json => {
      if (isJsonArray(value)) return value.map(placeholder);
      if (typeof value !== "boolean" && !isJsonObject(value)) return value ?? null;
      children.push(value);
      return 0;
    };
    const outlineOf = (keyword: string, value: Json): Json | undefined => {
      if (keyword === "$ref") return placeholder(this.#targets.get(node));
      if (subschemaKeywords.has(keyword)) return placeholder(value);
      if (keyword === "$defs" || keyword === "definitions") return undefined;
      if (!subschemaMapKeywords.has(keyword)) return assertion.test(keyword) ? value : undefined;
      const names = Object.keys(value as JsonObject).sort();
      return names.map((name) => [name, placeholder((value as JsonObject)[name])]);
    };
    const keywords = Object.keys(node).sort();
    return sortedJson(Object.fromEntries(keywords.map((key) => [key, outlineOf(key, node[key] as Json)])));
  }
}
