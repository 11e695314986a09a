// Compares the keywords of two JSON Schema nodes that hold no subschemas: types, enums and bounds.

import { isJsonArray, type Json, type JsonObject, sortedJson } from "../json-text.ts";
import { type Budget, brief } from "../limits.ts";

/** The disjoint kinds of JSON value. "number" stands only for numbers with a fraction. */
export const valueKinds = ["null", "boolean", "integer", "number", "string", "array", "object"] as const;
export type ValueKind = (typeof valueKinds)[number];

export type Report = (rule: string, keyword: string, message: string) => void;

export function enumOf(node: JsonObject): readonly Json[] | undefined {
  return node.const !== undefined ? [node.const] : isJsonArray(node.enum) ? node.enum : undefined;
}

export function kindOf(value: Json): ValueKind {
  if (value === null) return "null";
  return Number.isInteger(value) ? "integer" : isJsonArray(value) ? "array" : (typeof value as ValueKind);
}

/** Returns the kinds of JSON value that a schema's `type` keyword allows. */
export function declaredKinds(node: JsonObject): readonly ValueKind[] {
  if (node.type === undefined) return valueKinds;
  const names = new Set([node.type].flat());
  return valueKinds.filter((kind) => names.has(kind) || (kind === "integer" && names.has("number")));
}

/** Reports each way in which the reader rejects a value of one of `kinds` that the writer allows. */
export function compareConstraints(
  reader: JsonObject,
  writer: JsonObject,
  kinds: readonly ValueKind[],
  budget: Budget,
  report: Report,
): void {
  const accepted = declaredKinds(reader);
  const rejected = kinds.filter((kind) => !accepted.includes(kind));
  if (rejected.length > 0) {
    const rule = rejected.length < kinds.length ? "TYPE_NARROWED" : "TYPE_CHANGED";
    report(rule, "type", `the reader does not accept the writer's ${rejected.join(", ")}`);
    return;
  }
  compareEnums(reader, writer, kinds, budget, report);
  if (kinds.includes("integer") || kinds.includes("number")) compareNumbers(reader, writer, report);
  for (const [kind, measure] of Object.entries({ string: "Length", array: "Items", object: "Properties" })) {
    if (!kinds.includes(kind as ValueKind)) continue;
    for (const end of ["min", "max"] as const) {
      const keyword = `${end}${measure}`;
      const [read, written] = [reader[keyword], writer[keyword]] as (number | undefined)[];
      if (read === undefined || (end === "min" ? read <= (written ?? 0) : read >= (written ?? Infinity))) continue;
      const change = written === undefined ? "ADDED" : end === "min" ? "INCREASED" : "DECREASED";
      report(`${end}_${measure}_${change}`.toUpperCase(), keyword, differ(read, written));
    }
  }
  if (kinds.includes("string") && reader.pattern !== undefined && reader.pattern !== writer.pattern)
    report(
      `PATTERN_${writer.pattern === undefined ? "ADDED" : "CHANGED"}`,
      "pattern",
      differ(reader.pattern, writer.pattern),
    );
  if (kinds.includes("array") && reader.uniqueItems === true && writer.uniqueItems !== true)
    report("UNIQUE_ITEMS_ADDED", "uniqueItems", "only the reader needs unique items");
}

function compareEnums(
  reader: JsonObject,
  writer: JsonObject,
  kinds: readonly ValueKind[],
  budget: Budget,
  report: Report,
): void {
  const read = enumOf(reader);
  if (read === undefined) return;
  const isEnumerable = kinds.every((kind) => kind === "null" || kind === "boolean");
  const written = enumOf(writer) ?? (isEnumerable ? [null, true, false] : undefined);
  if (written === undefined) {
    report("ENUM_ARRAY_NARROWED", "enum", "only the reader lists the allowed values");
    return;
  }
  const textOf = (value: Json): string => {
    const text = sortedJson(value);
    budget.spend(2 + (text.length >> 2));
    return text;
  };
  const known = new Set(read.map(textOf));
  const missing = written.filter((value) => !known.has(textOf(value)) && kinds.includes(kindOf(value)));
  if (missing.length > 0) report("ENUM_ARRAY_NARROWED", "enum", `the reader lacks ${brief(sortedJson(missing))}`);
}

interface Bound {
  readonly keyword: string;
  readonly value: number;
  readonly isExclusive: boolean;
}

function compareNumbers(reader: JsonObject, writer: JsonObject, report: Report): void {
  for (const [end, sign] of [["Minimum", 1] as const, ["Maximum", -1] as const]) {
    const written = boundsOf(writer, end);
    for (const read of boundsOf(reader, end)) {
      const implies = ({ value, isExclusive }: Bound): boolean =>
        value === read.value ? isExclusive || !read.isExclusive : sign * value > sign * read.value;
      if (written.some(implies)) continue;
      const previous = written.find(({ isExclusive }) => isExclusive === read.isExclusive)?.value;
      const change = previous === undefined ? "ADDED" : sign > 0 ? "INCREASED" : "DECREASED";
      const rule = `${read.isExclusive ? "EXCLUSIVE_" : ""}${end.toUpperCase()}_${change}`;
      report(rule, read.keyword, differ(read.value, previous));
    }
  }
  const [read, written] = [reader.multipleOf, writer.multipleOf] as (number | undefined)[];
  if (read === undefined) return;
  // Decimal steps, such as 0.3 and 0.1, divide inexactly.
  const ratio = Number(((written ?? Number.NaN) / read).toPrecision(14));
  if (!Number.isInteger(ratio))
    report(`MULTIPLE_OF_${written === undefined ? "ADDED" : "CHANGED"}`, "multipleOf", differ(read, written));
}

function boundsOf(node: JsonObject, end: "Minimum" | "Maximum"): Bound[] {
  const [plain, exclusive] = [end.toLowerCase(), `exclusive${end}`];
  return [plain, exclusive].flatMap((keyword) => {
    const value = node[keyword];
    const isExclusive = keyword === exclusive || node[exclusive] === true;
    return typeof value === "number" ? [{ keyword, value, isExclusive }] : [];
  });
}

function differ(read: Json, written: Json | undefined): string {
  return `the reader has ${brief(String(read))}, the writer ${written === undefined ? "none" : brief(String(written))}`;
}
