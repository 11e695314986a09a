// Names a rejected argument in an error, with its type where the value alone would look right.

export function describeValue(value: unknown): string {
  if (typeof value === "string") return `the string ${JSON.stringify(value.slice(0, 100))}`;
  if (typeof value === "bigint") return `the bigint ${value}n`;
  if (Object.prototype.toString.call(value) === "[object Date]") return "a Date";
  if (Array.isArray(value)) return "an array";
  return typeof value === "object" && value !== null ? "an object" : String(value);
}
