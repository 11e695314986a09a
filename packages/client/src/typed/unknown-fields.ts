// Leaves out the fields that a schema strips, so that a send does not store what its readers never see.
//
// Standard Schema does not list an object's fields, and a field that the output lacks may have gone into a
// transform. So the value is validated once more through proxies, which show what the schema looks at.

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
  /** The value to validate. */
  readonly proxy: unknown;
  readonly #value: unknown;
  /** The keys of each plain object that have been read or tested. Listing the keys counts for all. */
  readonly #seen = new Map<object, Set<PropertyKey>>();

  constructor(value: unknown) {
    this.#value = value;
    this.proxy = this.#watch(value);
  }

  /**
   * @param output of validating `proxy`. It may hold parts of the value that the schema passed on unseen.
   * @returns a copy without the unseen fields, or the value itself if `output` could hide a use of them.
   */
  withoutUnseen(output: unknown): unknown {
    return readAll(output, new Set()) ? this.#prune(this.#value) : this.#value;
  }

  #watch(value: unknown): unknown {
    if (Array.isArray(value)) return value.map((item) => this.#watch(item));
    if (!isPlainObject(value)) return value;
    const seen = this.#seen.get(value) ?? new Set();
    this.#seen.set(value, seen);
    const see = <Result>(key: PropertyKey, result: Result) => {
      seen.add(key);
      return result;
    };
    const copy = Object.fromEntries(Object.entries(value).map(([key, field]) => [key, this.#watch(field)]));
    return new Proxy(copy, {
      get: (target, key) => see(key, Reflect.get(target, key)),
      has: (target, key) => see(key, Reflect.has(target, key)),
      getOwnPropertyDescriptor: (target, key) => see(key, Reflect.getOwnPropertyDescriptor(target, key)),
      ownKeys: (target) => Reflect.ownKeys(target).map((key) => see(key, key)),
    });
  }

  #prune(value: unknown): unknown {
    if (Array.isArray(value)) return value.map((item) => this.#prune(item));
    if (!isPlainObject(value)) return value;
    const kept = Object.entries(value).filter(([key]) => this.#seen.get(value)?.has(key));
    return Object.fromEntries(kept.map(([key, field]) => [key, this.#prune(field)]));
  }
}

/** Reads every field. @returns false at a function or class instance, which may hold private references. */
function readAll(value: unknown, visited: Set<unknown>): boolean {
  if (!isObject(value)) return typeof value !== "function";
  if (visited.has(value) || ArrayBuffer.isView(value) || value instanceof Date) return true;
  visited.add(value);
  const isOpen = Array.isArray(value) || isPlainObject(value);
  return isOpen && Object.values(value).every((field) => readAll(field, visited));
}

function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null;
}

/** Also true for a plain object of another realm, as under Jest. */
function isPlainObject(value: unknown): value is Fields {
  if (!isObject(value)) return false;
  const prototype: object | null = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}
