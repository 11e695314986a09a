// The values that registered records decode to, their errors, and the bounds on converting one.

/** A decoded value: JSON, plus bytes, and a bigint for an integer that a number cannot hold. */
export type Value = null | boolean | number | bigint | string | Uint8Array | Value[] | { [name: string]: Value };

export const valueDepthMax = 100;
/**
 * The size limit of a decoded value, in characters of JSON, is this plus `decodedLengthPerByte` for each encoded
 * byte.
 */
export const decodedLengthBase = 16_384;
export const decodedLengthPerByte = 128;
export const decodedLengthMax = 16_777_216;
/** The most steps of work in encoding one value, including the union branches that are tried in vain. */
export const encodeStepsMax = 2_000_000;

/** Thrown if bytes or a value do not fit their schema. */
export class ValueError extends Error {
  override readonly name: string = "ValueError";
  /** The top-level field that holds the problem, if one does. */
  field: string | undefined;
  readonly #problem: string;
  #path = "";

  constructor(problem: string) {
    super(problem);
    this.#problem = problem;
  }

  /** Prepends a field name or array index to the path in a `ValueError`'s message, as the error propagates outwards. */
  static within(step: string | number, error: unknown): unknown {
    if (!(error instanceof ValueError) || error instanceof LimitError) return error;
    error.#path = (typeof step === "number" ? `[${step}]` : `.${step.slice(0, 64)}`) + error.#path;
    error.field = typeof step === "string" ? step : undefined;
    error.message = `${error.#path.replace(/^\./, "")}: ${error.#problem}`;
    return error;
  }
}

export class LimitError extends ValueError {}

/**
 * Limits the work and output of encoding or decoding one value. A few bytes can announce billions of nulls, so
 * everything created is counted.
 */
export class Budget {
  spent = 0;
  readonly #units: number;
  readonly #problem: string;

  private constructor(units: number, problem: string) {
    this.#units = units;
    this.#problem = problem;
  }

  /** Returns the budget for decoding `byteLength` bytes, counted in characters of the resulting JSON. */
  static forDecoding(byteLength: number): Budget {
    const length = Math.min(decodedLengthMax, decodedLengthBase + decodedLengthPerByte * byteLength);
    return new Budget(length, "the decoded value would be too large");
  }

  static forEncoding(): Budget {
    return new Budget(encodeStepsMax, "the value takes too many steps to encode");
  }

  /**
   * Deducts `units` from the budget.
   * @throws {LimitError} if it is exhausted, or `depth` is too great.
   */
  spend(units: number, depth = 0): void {
    this.spent += units;
    if (this.spent > this.#units) throw new LimitError(this.#problem);
    if (depth > valueDepthMax) throw new LimitError(`the value is nested deeper than ${valueDepthMax} levels`);
  }
}

/** What each decoded value costs from the decoding budget, beyond its text and its field's name. */
export const valueLength = 8;

export function setField(object: Record<string, Value>, name: string, value: Value): void {
  if (name !== "__proto__") object[name] = value;
  else Object.defineProperty(object, name, { value, enumerable: true, writable: true, configurable: true });
}

/** Reads an object's own property, ignoring inherited ones such as `constructor`. */
export function getField(object: Readonly<Record<string, unknown>>, name: string): unknown {
  return Object.hasOwn(object, name) ? object[name] : undefined;
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return Object.prototype.toString.call(value) === "[object Object]";
}

export function mismatch(expected: string, value: unknown): ValueError {
  return new ValueError(`expected ${expected}, got ${describe(value)}`);
}

/**
 * Describes a value for an error message by its type only, since the error may reach a log and the value may be
 * private.
 */
function describe(value: unknown): string {
  if (value === undefined) return "nothing";
  if (value === null) return "null";
  if (Array.isArray(value)) return "an array";
  if (ArrayBuffer.isView(value)) return "bytes";
  return typeof value === "object" ? "an object" : `a ${typeof value === "bigint" ? "number" : typeof value}`;
}
