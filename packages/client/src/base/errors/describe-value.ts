// Names a rejected argument in an error, with its type where the value alone would look right.

export function describeValue(value: unknown): string {
  if (typeof value === "string") return `the string ${JSON.stringify(value.slice(0, 100))}`;
  if (typeof value === "bigint") return `the bigint ${value}n`;
  if (isDate(value)) return "a Date";
  if (value instanceof Uint8Array) return "a Uint8Array";
  if (Array.isArray(value)) return "an array";
  return typeof value === "object" && value !== null ? "an object" : String(value);
}

/**
 * The part of a `Date` that the SDK uses. It stands in for the `Date` type because this package must take the
 * current time only from its injected clock.
 */
export interface DateLike {
  getTime(): number;
}

/**
 * Whether a value is a `Date`. Unlike `instanceof`, this also works under Jest and fake timers, which replace the
 * global class.
 */
export function isDate(value: unknown): value is DateLike {
  return Object.prototype.toString.call(value) === "[object Date]";
}
