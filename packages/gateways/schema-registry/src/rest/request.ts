// Reads the path, query and body of a request to Confluent's API, as leniently as its clients need.

import { type SchemaDefinition, SchemaError, type SchemaFormat, type SchemaReference } from "@varve/api";
import { parseTarget, RestError } from "@varve/listener";
import { decodeUtf8Strictly, withoutBom } from "@varve/model";
import { Budget, isJsonArray, isJsonObject, type Json, type JsonObject, readJson } from "@varve/schemas";
import { requestStepsMax } from "../limits.ts";

/** The query parameters that the registry knows. `subject` only selects a context, and there is just one. */
// biome-ignore format: keeps the list compact
const parameters = new Set([
  "offset", "limit", "deleted", "deletedOnly", "latestOnly", "subjectPrefix", "subject", "permanent", "normalize",
  "verbose", "defaultToGlobal", "force",
]);
const schemaFields = new Set(["schema", "schemaType", "references", "metadata", "ruleSet", "id", "version", "subject"]);

export class RestRequest {
  /** The path's segments, decoded one by one so that a subject may hold %2F. */
  readonly segments: readonly string[];
  readonly #query: ReadonlyMap<string, string>;
  readonly #body: Uint8Array;
  #json: JsonObject | undefined;
  #hasSchema = false;

  constructor(target: string, body: Uint8Array) {
    ({ segments: this.segments, query: this.#query } = parseTarget(target));
    this.#body = body;
  }

  /** Reads a query parameter. Undefined if it is absent or empty. */
  text(name: string): string | undefined {
    return this.#query.get(name) || undefined;
  }

  /** Reads a boolean query parameter. It also accepts "True", which Python's client sends. */
  flag(name: string): boolean {
    return this.text(name)?.toLowerCase() === "true";
  }

  /** Selects the items that the query parameters `offset` and `limit` ask for. A negative limit means no limit. */
  page<Item>(items: readonly Item[]): Item[] {
    const [offset, limit] = [Number(this.text("offset") ?? 0), Number(this.text("limit") ?? -1)];
    if (!Number.isInteger(offset) || offset < 0 || !Number.isInteger(limit))
      throw new RestError(400, "offset and limit must be whole numbers.");
    return items.slice(offset, limit < 0 ? undefined : offset + limit);
  }

  get json(): JsonObject {
    this.#json ??= parseBody(this.#body);
    return this.#json;
  }

  /** Reads an optional number. Clients send -1, 0 or null for none. */
  optionalNumber(name: string): number | undefined {
    const value = this.json[name] ?? 0;
    if (typeof value !== "number") throw new RestError(422, `${name} must be a number.`);
    return value > 0 ? value : undefined;
  }

  /**
   * Lists the query parameters, and the body's fields beside a schema, that are set but have no effect. Call it
   * after the route's handler has run.
   */
  ignored(): (readonly [kind: string, name: string])[] {
    const isApplied = (name: string, value: string) =>
      parameters.has(name) || /^(false)?$/i.test(value) || (name === "format" && value === "serialized");
    const isSet = (value: Json | undefined) =>
      typeof value === "object" ? Object.keys(value ?? {}).length > 0 : value;
    const fields = this.#hasSchema ? Object.keys(this.json) : [];
    return [
      ...[...this.#query].filter((pair) => !isApplied(...pair)).map(([name]) => ["parameter", name] as const),
      ...fields
        .filter((name) => !schemaFields.has(name) && isSet(this.json[name]))
        .map((name) => ["field", name] as const),
    ];
  }

  get schema(): SchemaDefinition {
    this.#hasSchema = true;
    const { schema: text, schemaType, references, metadata, ruleSet } = this.json;
    if (typeof text !== "string" || text === "") throw invalid('the request needs a "schema", as a string');
    const listed = references ?? [];
    if (!isJsonArray(listed)) throw invalid('"references" must be an array');
    const contract = { metadata: unlessEmpty(metadata), ruleSet: unlessEmpty(ruleSet) };
    const contractJson = JSON.stringify(contract);
    return {
      format: (schemaType || "AVRO") as SchemaFormat,
      text,
      references: listed.map(referenceOf),
      contractJson: contractJson === "{}" ? undefined : contractJson,
      normalize: this.flag("normalize"),
    };
  }
}

export function versionOf(segment: string): number | "latest" {
  return segment === "latest" || segment === "-1" ? "latest" : /^\d+$/.test(segment) ? Number(segment) : Number.NaN;
}

/** Returns a JSON object unless it is empty. Clients differ in whether they send null, empty members or nothing. */
export function unlessEmpty(value: Json | undefined): JsonObject | undefined {
  if (!isJsonObject(value)) return undefined;
  const isEmpty = (member: Json | undefined) => typeof member === "object" && Object.keys(member ?? {}).length === 0;
  const members = Object.entries(value).filter(([, member]) => !isEmpty(member));
  return members.length === 0 ? undefined : Object.fromEntries(members);
}

function parseBody(body: Uint8Array): JsonObject {
  let json: Json;
  try {
    json = readJson(withoutBom(decodeUtf8Strictly(body)), new Budget(requestStepsMax)).value;
  } catch {
    throw new RestError(400, "The body is not valid JSON, or has too many values.");
  }
  if (!isJsonObject(json)) throw new RestError(422, "The body must be a JSON object.");
  return json;
}

function referenceOf(json: Json): SchemaReference {
  const { name, subject, version } = isJsonObject(json) ? json : ({} as JsonObject);
  if (typeof name === "string" && typeof subject === "string" && typeof (version ?? -1) === "number")
    return { name, subject, version: (version ?? -1) as number };
  throw invalid("a reference needs a name, a subject and a version");
}

function invalid(message: string): SchemaError {
  return new SchemaError("invalidSchema", message);
}
