// Splits a JSON Schema node into terms that a value must all satisfy. The `unevaluated` keywords, which look across
// terms, become each term's own `additionalProperties` and `items`.

import { getOrInsert } from "@varve/model";
import { isJsonArray, type Json, type JsonObject } from "../json-text.ts";
import type { Budget } from "../limits.ts";
import { declaredKinds, enumOf, kindOf, type ValueKind } from "./constraints.ts";
import { itemsOf, mapOf } from "./content.ts";
import type { JsonSchema, JsonSchemaNode } from "./json-schema-node.ts";

export type Term = Keywords | Union | Conditional;

/** A constraint that consists of a subschema's own keywords, applied to values of the given kinds. */
export interface Keywords {
  readonly form: "keywords";
  readonly node: JsonObject;
  readonly kinds: readonly ValueKind[];
}

export interface Union {
  readonly form: "anyOf" | "oneOf";
  readonly branches: readonly JsonSchemaNode[];
}

export interface Conditional {
  readonly form: "if";
  readonly condition: JsonSchemaNode;
  readonly outcomes: readonly [then: JsonSchemaNode, otherwise: JsonSchemaNode];
}

/** The constraints that a value must all satisfy, collected through `$ref` and `allOf`. Never empty. */
export interface Conjunction {
  readonly form: "allOf";
  readonly terms: readonly Term[];
}

export const anything: Term = { form: "keywords", node: {}, kinds: declaredKinds({}) };
export const nothing: Term = { form: "keywords", node: { type: [] }, kinds: [] };

const constraining =
  /^(type|enum|const|not|required|pattern|multipleOf|contains|propertyNames|(min|max|exclusive|dependen).*|.*([pP]roperties|[iI]tems))$/;
const unevaluatedKeywords = ["unevaluatedProperties", "unevaluatedItems"] as const;

/**
 * A subschema with `unevaluatedProperties` or `unevaluatedItems`, and the subschemas whose properties or items may
 * count as evaluated for it.
 */
interface Closure {
  readonly keyword: (typeof unevaluatedKeywords)[number];
  readonly owner: JsonObject;
  readonly evaluating: readonly JsonObject[];
}

export class Terms {
  readonly #targets: JsonSchema["targets"];
  readonly #budget: Budget;
  readonly #known = new Map<JsonSchemaNode, Conjunction>();

  constructor(targets: JsonSchema["targets"], budget: Budget) {
    this.#targets = targets;
    this.#budget = budget;
  }

  of(root: JsonSchemaNode): Conjunction {
    return getOrInsert(this.#known, root, () => ({ form: "allOf", terms: this.#split(root) }));
  }

  #split(root: JsonSchemaNode): readonly Term[] {
    const conjuncts = this.#reachable(root, () => []);
    if (conjuncts.includes(false)) return [nothing];
    const nodes = conjuncts.filter((node) => typeof node === "object");
    const closures = unevaluatedKeywords.flatMap((keyword) =>
      nodes.filter((node) => (node[keyword] ?? true) !== true).flatMap((owner) => this.#closureOf(owner, keyword)),
    );
    const terms = nodes.flatMap((node) => this.#ownTerms(node, closures));
    return terms.length === 0 ? [anything] : terms;
  }

  #ownTerms(node: JsonObject, closures: readonly Closure[]): Term[] {
    const terms: Term[] = [];
    const [keywords, values] = [Object.keys(node), enumOf(node)];
    this.#budget.spend(keywords.length + closures.length + (values?.length ?? 0));
    // Any closure holds for all conjuncts, but only the node's own is exact.
    const applicable = unevaluatedKeywords.flatMap((wanted) => {
      const candidates = closures.filter(({ keyword }) => keyword === wanted);
      return candidates.find(({ owner }) => owner === node) ?? candidates.slice(0, 1);
    });
    if (keywords.some((keyword) => constraining.test(keyword))) {
      const kinds = declaredKinds(node).filter((kind) => values?.some((value) => kindOf(value) === kind) ?? true);
      const closed = applicable.reduce((open, closure) => this.#close(open, closure), node);
      terms.push({ form: "keywords", node: closed, kinds });
    }
    for (const form of ["anyOf", "oneOf"] as const) {
      const branches = node[form] as readonly JsonSchemaNode[] | undefined;
      // Only one branch of a oneOf applies, so the others evaluate nothing.
      if (branches !== undefined)
        terms.push({ form, branches: this.#enclose(branches, applicable, form === "oneOf" ? branches : undefined) });
    }
    if (node.if !== undefined && (node.then ?? node.else) !== undefined) {
      const outcomes = [node.then ?? true, node.else ?? true] as JsonSchemaNode[];
      const [then = true, otherwise = true] = this.#enclose(outcomes, applicable, undefined);
      terms.push({ form: "if", condition: node.if as JsonSchemaNode, outcomes: [then, otherwise] });
    }
    return terms;
  }

  /**
   * Collects the subschemas that evaluate properties or items for `owner`'s `unevaluated` keyword. Empty if they
   * leave nothing unevaluated.
   */
  #closureOf(owner: JsonObject, keyword: Closure["keyword"], without?: readonly JsonSchemaNode[]): Closure[] {
    const alternativesOf = (node: JsonObject): Json[] => [
      ...[node.anyOf, node.oneOf === without ? [] : node.oneOf].flatMap((branches) => branches ?? []),
      ...[node.if, node.then, node.else, ...Object.values(mapOf(node.dependentSchemas))].map((one) => one ?? true),
    ];
    const evaluating = this.#reachable(owner, alternativesOf).filter((node) => typeof node === "object");
    const evaluatesAll = (node: JsonObject): boolean =>
      (restOf(node, keyword) ?? (node === owner ? false : (node[keyword] ?? false))) !== false;
    return evaluating.some(evaluatesAll) ? [] : [{ keyword, owner, evaluating }];
  }

  /** Applies the `unevaluated` keywords of the surrounding schemas to each of the alternative subschemas. */
  #enclose(
    alternatives: readonly JsonSchemaNode[],
    closures: readonly Closure[],
    without: readonly JsonSchemaNode[] | undefined,
  ): readonly JsonSchemaNode[] {
    if (closures.length === 0) return alternatives;
    const surroundings = closures
      .flatMap(({ owner, keyword }) => this.#closureOf(owner, keyword, without))
      .map((closure) => ({ ...this.#evaluatedBy(closure), [closure.keyword]: closure.owner[closure.keyword] }));
    return alternatives.map((alternative) => Object.assign({ allOf: [alternative] }, ...surroundings) as JsonObject);
  }

  #close(node: JsonObject, closure: Closure): JsonObject {
    const { keyword, owner, evaluating } = closure;
    if (restOf(node, keyword) !== undefined) return node;
    const evaluated = this.#evaluatedBy(closure);
    if (keyword === "unevaluatedProperties") {
      const merged = (key: string): JsonObject => ({ ...mapOf(evaluated[key]), ...mapOf(node[key]) });
      const [properties, patternProperties] = [merged("properties"), merged("patternProperties")];
      return { ...node, properties, patternProperties, additionalProperties: owner[keyword] };
    }
    const { tuple } = itemsOf(node);
    const contained = evaluating.flatMap(({ contains }) => contains ?? []);
    const items = contained.length === 0 ? owner[keyword] : { anyOf: [owner[keyword] as Json, ...contained] };
    return { ...node, prefixItems: [...tuple, ...itemsOf(evaluated).tuple.slice(tuple.length)], items };
  }

  /**
   * Builds a subschema that declares the same properties or leading items as the evaluating subschemas, and
   * accepts any value for them.
   */
  #evaluatedBy({ keyword, evaluating }: Closure): JsonObject {
    this.#budget.spend(evaluating.length);
    if (keyword === "unevaluatedItems") {
      const length = evaluating.reduce((most, node) => Math.max(most, itemsOf(node).tuple.length), 0);
      this.#budget.spend(length);
      return { prefixItems: Array.from({ length }, () => true) };
    }
    const namesIn = (key: string): JsonObject => {
      const names = evaluating.flatMap((node) => Object.keys(mapOf(node[key])));
      this.#budget.spend(2 * names.length);
      return Object.fromEntries(names.map((name) => [name, true]));
    };
    return { properties: namesIn("properties"), patternProperties: namesIn("patternProperties") };
  }

  /** Returns `root` and the subschemas that apply to the same value through `$ref`, `allOf` and `more`. */
  #reachable(root: JsonSchemaNode, more: (node: JsonObject) => readonly Json[]): JsonSchemaNode[] {
    const nodes = new Set<JsonSchemaNode>([root]);
    for (const node of nodes) {
      if (typeof node === "boolean") continue;
      const next = [this.#targets.get(node) ?? true, ...((node.allOf ?? []) as Json[]), ...more(node)];
      this.#budget.spend(10 + next.length);
      for (const other of next) nodes.add(other as JsonSchemaNode);
    }
    return [...nodes];
  }
}

/** Returns the subschema that applies to all the properties or array items that `node` does not declare. */
function restOf(node: JsonObject, keyword: Closure["keyword"]): Json | undefined {
  if (keyword === "unevaluatedProperties") return node.additionalProperties;
  return isJsonArray(node.items) ? node.additionalItems : node.items;
}
