// Leaves out the fields that a schema strips, so that a send does not store what its readers never see.
//
// Standard Schema does not list an object's fields, and a field that the output lacks may have gone into a
// transform. So the value is validated once more through proxies, which show what the schema looks at.

import { isDate } from "../../base/errors/describe-value.ts";

type Fields = Record<string, unknown>;

/** A quick test for whether the schema may have stripped a field of `input`. */
export function lacksFields(output: unknown, input: unknown): boolean {
  if (output === input || !isObject(input) || !isObject(output)) return false;
  if (Array.isArray(input)) {
    for (let at = 0; at < input.length; at += 1) if (lacksFields(output[at], input[at])) return true;
    return false;
  }
  if (ArrayBuffer.isView(input)) return false;
  for (const key in input) {
    const field = input[key];
    const kept = output[key];
    if (kept !== field && (kept === undefined || lacksFields(kept, field))) return true;
  }
  return false;
}

export class WatchedValue {
  /**
   * A copy of the value, wrapped in proxies that record which fields are read. Validating it reveals the fields
   * that the schema uses.
   */
  readonly proxy: unknown;
  readonly #value: unknown;
  readonly #seen = new Map<object, SeenKeys>();

  constructor(value: unknown) {
    this.#value = value;
    this.proxy = this.#watch(value);
  }

  /**
   * Returns the value without the fields that the schema never read. Returns the whole value if `output` holds a
   * function or class instance, which might use such fields later.
   * @param output the result of validating `proxy`. It may hold parts of the value that the schema passed on
   * without reading them.
   */
  withoutUnseen(output: unknown): unknown {
    return readAll(output, new Set()) ? this.#prune(this.#value) : this.#value;
  }

  #watch(value: unknown): unknown {
    if (Array.isArray(value)) return value.map((item) => this.#watch(item));
    if (!isPlainObject(value)) return value;
    const seen = this.#seen.get(value) ?? new SeenKeys();
    this.#seen.set(value, seen);
    const copy = { ...value };
    for (const key in value) if (isObject(value[key])) copy[key] = this.#watch(value[key]);
    return new Proxy(copy, seen);
  }

  /**
   * Removes from a value the fields that the schema did not read during validation. Copies only the objects that
   * change.
   */
  #prune(value: unknown): unknown {
    if (Array.isArray(value)) return value.map((item) => this.#prune(item));
    const seen = isObject(value) ? this.#seen.get(value) : undefined;
    if (seen === undefined) return value;
    const fields = value as Fields;
    let copy: Fields | undefined;
    for (const key in fields) {
      const kept = seen.keys.has(key) ? this.#prune(fields[key]) : undefined;
      if (kept === fields[key]) continue;
      copy ??= { ...fields };
      if (kept === undefined) delete copy[key];
      else copy[key] = kept;
    }
    return copy ?? value;
  }
}

/** Collects the keys of an object that are read or tested. Listing the keys counts for all. */
class SeenKeys implements ProxyHandler<Fields> {
  readonly keys = new Set<PropertyKey>();

  get(target: Fields, key: string): unknown {
    this.keys.add(key);
    return target[key];
  }

  has(target: Fields, key: string): boolean {
    this.keys.add(key);
    return key in target;
  }

  getOwnPropertyDescriptor(target: Fields, key: string): PropertyDescriptor | undefined {
    this.keys.add(key);
    return Object.getOwnPropertyDescriptor(target, key);
  }

  ownKeys(target: Fields): (string | symbol)[] {
    const keys = Reflect.ownKeys(target);
    for (const key of keys) this.keys.add(key);
    return keys;
  }
}

/**
 * Reads every field of a schema's output recursively, so that the proxies within it record those fields as used.
 * @returns false at a function or class instance, which may hold private references.
 */
function readAll(value: unknown, visited: Set<unknown>): boolean {
  if (!isObject(value)) return typeof value !== "function";
  if (visited.has(value) || ArrayBuffer.isView(value) || isDate(value)) return true;
  visited.add(value);
  const isOpen = Array.isArray(value) || isPlainObject(value);
  return isOpen && Object.values(value).every((field) => readAll(field, visited));
}

function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null;
}

/** Whether the value is a plain object, also one of another realm, as under Jest. */
function isPlainObject(value: unknown): value is Fields {
  if (!isObject(value)) return false;
  const prototype: object | null = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}
