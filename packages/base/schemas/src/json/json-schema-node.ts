// A parsed JSON Schema, of draft 4 to 2020-12.

import type { JsonObject } from "../json-text.ts";

/** A JSON Schema or one of its subschemas. `true` accepts every value, and `false` none. */
export type JsonSchemaNode = boolean | JsonObject;

export interface JsonSchema {
  /**
   * The top-level schema, whose keywords are known to have values of the right types. A `pattern` is untrusted:
   * run it only in linear time.
   */
  readonly root: JsonSchemaNode;
  /** Maps each reachable subschema that has a `$ref` to its target. The references may form a cycle. */
  readonly targets: ReadonlyMap<JsonObject, JsonSchemaNode>;
}
