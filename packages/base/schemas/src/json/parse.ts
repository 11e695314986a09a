// Checks the keywords of a JSON Schema, and resolves each `$ref` among the documents that it was given.

import type { SchemaDependency } from "@varve/api";
import { isJsonArray, isJsonObject, type Json, type JsonObject, ownValue, readJson } from "../json-text.ts";
import { type Budget, brief, invalidSchema, schemaLimits } from "../limits.ts";
import type { JsonSchema, JsonSchemaNode } from "./json-schema-node.ts";

// biome-ignore format: keeps the list compact
export const subschemaKeywords: ReadonlySet<string> = new Set([
  "items", "prefixItems", "additionalItems", "unevaluatedItems", "contains", "additionalProperties",
  "unevaluatedProperties", "propertyNames", "not", "if", "then", "else", "allOf", "anyOf", "oneOf",
]);
// biome-ignore format: keeps the list compact
export const subschemaMapKeywords: ReadonlySet<string> = new Set([
  "properties", "patternProperties", "definitions", "$defs", "dependencies", "dependentSchemas",
]);
const typeNames = new Set<Json>(["null", "boolean", "integer", "number", "string", "array", "object"]);

type Shape = readonly [expected: string, keywords: readonly string[], test: (value: Json) => boolean];

const isString = (value: Json): boolean => typeof value === "string";
const isStrings = (value: Json | undefined): boolean => isJsonArray(value) && value.every(isString);
const isNode = (value: Json | undefined): value is JsonSchemaNode => typeof value === "boolean" || isJsonObject(value);

const shapes: readonly Shape[] = [
  ["a type's name or an array of them", ["type"], (value) => [value].flat().every((name) => typeNames.has(name))],
  ["a string", ["$ref", "$id", "$anchor", "pattern", "format"], isString],
  ["a number", ["minimum", "maximum"], (value) => typeof value === "number"],
  ["a positive number", ["multipleOf"], (value) => typeof value === "number" && value > 0],
  // Draft 4 has booleans here.
  ["a number", ["exclusiveMinimum", "exclusiveMaximum"], (value) => ["number", "boolean"].includes(typeof value)],
  [
    "a whole number",
    ["Length", "Items", "Properties", "Contains"].flatMap((what) => [`min${what}`, `max${what}`]),
    (value) => Number.isInteger(value) && (value as number) >= 0,
  ],
  ["a boolean", ["uniqueItems"], (value) => typeof value === "boolean"],
  ["an array of strings", ["required"], isStrings],
  ["a schema", [...subschemaKeywords].filter((keyword) => keyword !== "items"), isNode],
  ["an array", ["enum", "allOf", "anyOf", "oneOf", "prefixItems"], isJsonArray],
  ["an object", [...subschemaMapKeywords], isJsonObject],
  [
    "an object of arrays",
    ["dependentRequired"],
    (value) => isJsonObject(value) && Object.values(value).every(isStrings),
  ],
];
/**
 * Maps each JSON Schema keyword to the row of `shapes` that describes its valid values. A later row overrides an
 * earlier one.
 */
const shapeOfKeyword = new Map(shapes.flatMap((shape) => shape[1].map((keyword) => [keyword, shape] as const)));

export function parseJsonSchema(root: Json, dependencies: readonly SchemaDependency[], budget: Budget): JsonSchema {
  const linker = new Linker(budget);
  for (const { name, text } of dependencies) linker.addDocument(name, readJson(text, budget).value);
  linker.addDocument("", root);
  return { root: root as JsonSchemaNode, targets: linker.resolveAll() };
}

/** A schema that a `$ref` can address: a whole document, or a subschema with an `$id`. */
interface Resource {
  readonly address: string;
  readonly root: Json;
  readonly anchors: Map<string, JsonObject>;
}

class Linker {
  readonly #budget: Budget;
  readonly #resources = new Map<string, Resource>();
  readonly #visited = new Set<JsonObject>();
  readonly #referrers: { readonly node: JsonObject; readonly resource: Resource; readonly path: string }[] = [];

  constructor(budget: Budget) {
    this.#budget = budget;
  }

  addDocument(address: string, root: Json): void {
    this.#visit(root, this.#addResource(address, root), `${address}#`);
  }

  resolveAll(): Map<JsonObject, JsonSchemaNode> {
    const targets = new Map<JsonObject, JsonSchemaNode>();
    // The list grows when a target lies under a keyword that the first pass did not know.
    for (const { node, resource, path } of this.#referrers) {
      const reference = node.$ref as string;
      const [address, fragment] = splitFragment(reference);
      const home = address === "" ? resource : this.#find(address, resource);
      if (home === undefined) fail(path, `${brief(address)} is not among the references, and is never fetched`);
      const target = follow(home, fragment);
      if (!isNode(target)) fail(path, `${brief(reference)} points to no schema`);
      this.#visit(target, home, reference);
      targets.set(node, target);
    }
    return targets;
  }

  #find(address: string, from: Resource): Resource | undefined {
    this.#budget.spend(from.address.length >> 2);
    return this.#resources.get(resolveAddress(address, from.address)) ?? this.#resources.get(address);
  }

  #addResource(address: string, root: Json): Resource {
    if (address.length > schemaLimits.nameCharactersMax) fail(address, "the address is too long");
    this.#budget.spend(address.length >> 2);
    const resource = { address, root, anchors: new Map() };
    this.#resources.set(address, resource);
    return resource;
  }

  #visit(node: Json | undefined, enclosing: Resource, path: string): void {
    this.#budget.spend(4);
    if (!isNode(node)) fail(path, "a schema must be an object or a boolean");
    if (typeof node === "boolean" || this.#visited.has(node)) return;
    this.#visited.add(node);
    const resource = this.#identify(node, enclosing);
    if (typeof node.$ref === "string") this.#referrers.push({ node, resource, path });
    for (const [keyword, value] of Object.entries(node) as [string, Json][]) {
      const shape = shapeOfKeyword.get(keyword);
      const at = `${path}/${keyword}`;
      if (shape !== undefined && !shape[2](value)) fail(at, `it must be ${shape[0]}`);
      if (subschemaMapKeywords.has(keyword) || (subschemaKeywords.has(keyword) && isJsonArray(value))) {
        for (const [key, child] of Object.entries(value as JsonObject))
          if (keyword !== "dependencies" || !isStrings(child)) this.#visit(child, resource, `${at}/${key}`);
      } else if (subschemaKeywords.has(keyword)) this.#visit(value, resource, at);
    }
  }

  /** Records a node's `$id` and anchor. @returns the resource in which its references resolve. */
  #identify(node: JsonObject, enclosing: Resource): Resource {
    const id = node.$id ?? node.id;
    const [address, anchor] = splitFragment(typeof id === "string" ? id : "");
    let resource = enclosing;
    if (address !== "") {
      resource = this.#addResource(resolveAddress(address, enclosing.address), node);
      if (node === enclosing.root) this.#resources.set(enclosing.address, resource);
    }
    for (const name of [anchor, node.$anchor, node.$dynamicAnchor])
      if (typeof name === "string" && name !== "") resource.anchors.set(name, node);
    return resource;
  }
}

function splitFragment(reference: string): [address: string, fragment: string] {
  const at = reference.indexOf("#");
  return at < 0 ? [reference, ""] : [reference.slice(0, at), reference.slice(at + 1)];
}

/** Resolves a URI reference against a base, which may itself be relative (RFC 3986, section 5.2). */
function resolveAddress(address: string, base: string): string {
  if (/^[a-z][a-z\d+.-]*:/i.test(address)) return address;
  const origin = /^[a-z][a-z\d+.-]*:\/\/[^/]*/i.exec(base)?.[0] ?? "";
  if (address.startsWith("/")) return origin + address;
  const segments = (base === origin && origin !== "" ? "/" : base.slice(origin.length)).split("/").slice(0, -1);
  for (const segment of address.split("/")) {
    if (segment === "..") segments.pop();
    else if (segment !== ".") segments.push(segment);
  }
  return origin + segments.join("/");
}

/** Finds what a `$ref`'s fragment names within a schema: an anchor, or a JSON pointer (RFC 6901). */
function follow(resource: Resource, fragment: string): Json | undefined {
  if (fragment !== "" && !fragment.startsWith("/")) return resource.anchors.get(fragment);
  let node: Json | undefined = resource.root;
  for (const segment of fragment.split("/").slice(1)) {
    if (typeof node !== "object" || node === null) return undefined;
    node = ownValue(node as JsonObject, percentDecoded(segment).replaceAll("~1", "/").replaceAll("~0", "~"));
  }
  return node;
}

function percentDecoded(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}

function fail(path: string, problem: string): never {
  throw invalidSchema(`${brief(path)}: ${problem}`);
}
