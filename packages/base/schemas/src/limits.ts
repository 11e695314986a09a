// Bounds the size of schemas and the work spent on them.

import { SchemaError } from "@varve/api";

export const schemaLimits = {
  /** The most UTF-8 bytes in one schema. */
  textBytesMax: 1_048_576,
  /** The most characters in a schema and all that it references. */
  totalCharactersMax: 2_097_152,
  /** The most schemas that one schema may reference, directly or indirectly. */
  referencesMax: 256,
  /** The deepest nesting of JSON arrays and objects, or of Protobuf's braces, in a schema. */
  depthMax: 200,
  /** The most characters in a name, including its namespace or package. */
  nameCharactersMax: 1_024,
  /**
   * The most steps of work in one parse, or one comparison of two schemas. A token costs a few. The whole budget
   * takes about 0.1 s of the event loop.
   */
  stepsMax: 500_000,
  /** A comparison of two schemas stops after finding this many incompatibilities. */
  incompatibilitiesMax: 20,
} as const;

export function invalidSchema(message: string): SchemaError {
  return new SchemaError("invalidSchema", message);
}

/** Shortens text from a schema for an error message. */
export function brief(text: string): string {
  return text.length > 200 ? `${text.slice(0, 80)}…${text.slice(-119)}` : text;
}

/**
 * Limits the work of parsing or comparing schemas. It counts steps instead of time, so that every node reaches the
 * same result.
 */
export class Budget {
  #stepsLeft: number;

  constructor(steps: number = schemaLimits.stepsMax) {
    this.#stepsLeft = steps;
  }

  /**
   * Deducts steps of work from the budget.
   * @throws {SchemaError} once the budget is spent.
   */
  spend(steps = 1): void {
    this.#stepsLeft -= steps;
    if (this.#stepsLeft < 0) throw invalidSchema("the schema is too complex to check; split it, or simplify it");
  }
}
