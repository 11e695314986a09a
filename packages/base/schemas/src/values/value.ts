// The values that registered records decode to, their errors, and the bounds on converting one.

/** A decoded value: JSON, plus bytes, and a bigint for an integer that a number cannot hold. */
export type Value = null | boolean | number | bigint | string | Uint8Array | Value[] | { [name: string]: Value };

export const valueDepthMax = 100;
/** A decoded value may be this many characters of JSON, plus `decodedLengthPerByte` for each encoded byte. */
export const decodedLengthBase = 16_384;
export const decodedLengthPerByte = 128;
export const decodedLengthMax = 16_777_216;
/** Of one conversion to bytes, including the union branches that it tries in vain. */
export const encodeStepsMax = 2_000_000;

/** Bytes or a value do not fit their schema. */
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

  /** Prefixes the path in the message, as the error leaves a field or an array's item. */
  static within(step: string | number, error: unknown): unknown {
    if (!(error instanceof ValueError) || error instanceof LimitError) return error;
    error.#path = (typeof step === "number" ? `[${step}]` : `.${step.slice(0, 64)}`) + error.#path;
    error.field = typeof step === "string" ? step : undefined;
    error.message = `${error.#path.replace(/^\./, "")}: ${error.#problem}`;
    return error;
  }
}

export class LimitError extends ValueError {}

/** A few bytes can announce billions of nulls, so a conversion pays for whatever it creates. */
export class Budget {
  spent = 0;
  readonly #units: number;
  readonly #problem: string;

  private constructor(units: number, problem: string) {
    this.#units = units;
    this.#problem = problem;
  }

  /** In characters of JSON. */
  static forDecoding(byteLength: number): Budget {
    const length = Math.min(decodedLengthMax, decodedLengthBase + decodedLengthPerByte * byteLength);
    return new Budget(length, "the decoded value would be too large");
  }

  static forEncoding(): Budget {
    return new Budget(encodeStepsMax, "the value takes too many steps to encode");
  }

  /** @throws {LimitError} */
  spend(units: number, depth = 0): void {
    this.spent += units;
    if (this.spent > this.#units) throw new LimitError(this.#problem);
    if (depth > valueDepthMax) throw new LimitError(`the value is nested deeper than ${valueDepthMax} levels`);
  }
}

/** What any decoded value costs, beyond its text and its field's name. */
export const valueLength = 8;

export function setField(object: Record<string, Value>, name: string, value: Value): void {
  if (name !== "__proto__") object[name] = value;
  else Object.defineProperty(object, name, { value, enumerable: true, writable: true, configurable: true });
}

/** Ignores inherited properties such as `constructor`. */
export function getField(object: Readonly<Record<string, unknown>>, name: string): unknown {
  return Object.hasOwn(object, name) ? object[name] : undefined;
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return Object.prototype.toString.call(value) === "[object Object]";
}

export function mismatch(expected: string, value: unknown): ValueError {
  return new ValueError(`expected ${expected}, got ${describe(value)}`);
}

/** Names the type only, since an error may reach a log and the value may be private. */
function describe(value: unknown): string {
  if (value === undefined) return "nothing";
  if (value === null) return "null";
  if (Array.isArray(value)) return "an array";
  if (ArrayBuffer.isView(value)) return "bytes";
  return typeof value === "object" ? "an object" : `a ${typeof value === "bigint" ? "number" : typeof value}`;
}
