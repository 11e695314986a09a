// Typed access to the fields of a composite type: a described list in which null or absence means the default.

import { AmqpError, decodeError } from "../errors.ts";
import { type Entries, isKind, type Value } from "./decoder.ts";

/**
 * The fields of a decoded AMQP 1.0 composite, such as a performative. Each getter takes the field's position, and
 * throws `amqp:decode-error` if its value has another type.
 */
export class Fields {
  readonly code: number;
  readonly #items: readonly Value[];

  constructor(code: number, list: Value) {
    this.code = code;
    if (!Array.isArray(list)) throw decodeError(`${this.#name} is not a list`);
    this.#items = list;
  }

  any(index: number): Value {
    return this.#items[index] ?? null;
  }

  flag(index: number): boolean {
    const value = this.any(index) ?? false;
    if (typeof value !== "boolean") throw this.#mistyped(index, "a boolean");
    return value;
  }

  /** Reads an unsigned integer field of any width. A value above 2^53 loses precision. */
  unsigned(index: number): number | undefined {
    const value = this.any(index);
    if (value === null) return undefined;
    if ((typeof value === "number" || typeof value === "bigint") && value >= 0) return Number(value);
    throw this.#mistyped(index, "an unsigned integer");
  }

  /** Reads a mandatory uint field. */
  uint(index: number): number {
    return (this.unsigned(index) ?? this.missing(index)) >>> 0;
  }

  text(index: number): string | undefined {
    const value = this.any(index) ?? undefined;
    if (value === undefined || typeof value === "string") return value;
    throw this.#mistyped(index, "a string or symbol");
  }

  binary(index: number): Uint8Array | undefined {
    const value = this.any(index) ?? undefined;
    if (value === undefined || value instanceof Uint8Array) return value;
    throw this.#mistyped(index, "binary");
  }

  /** Reads a field that may hold one value or an array, and returns its values. */
  multiple(index: number): readonly Value[] {
    const value = this.any(index) ?? [];
    return Array.isArray(value) ? value : [value];
  }

  entries(index: number): Entries {
    const value = this.any(index);
    if (value === null) return [];
    if (isKind(value, "map")) return value.entries;
    throw this.#mistyped(index, "a map");
  }

  composite(index: number): Fields | undefined {
    const value = this.any(index);
    if (value === null) return undefined;
    if (isKind(value, "described")) return new Fields(value.code, value.value);
    throw this.#mistyped(index, "a described list");
  }

  missing(index: number): never {
    throw new AmqpError("amqp:invalid-field", `field ${index} of ${this.#name} is mandatory`);
  }

  get #name(): string {
    return `the type 0x${this.code.toString(16)}`;
  }

  #mistyped(index: number, expected: string): AmqpError {
    return decodeError(`field ${index} of ${this.#name} must be ${expected}`);
  }
}
