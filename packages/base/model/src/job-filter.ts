// Filters that choose a queue's jobs by key and headers. They are JSON, and their cost is linear in
// their size and the record's.

import { ClusterError } from "./errors.ts";
import { tryParseJson } from "./json.ts";
import { compileSelector } from "./selector/selector.ts";
import { decodeUtf8 } from "./text.ts";

/**
 * A job filter on one field of a record: the last header named `header`, or by default the key. Every given
 * test must pass.
 */
export interface FieldFilter {
  readonly header?: string;
  /** Tests whether the header or key is present and not null. All other tests fail on a missing field. */
  readonly exists?: boolean;
  readonly equals?: string;
  readonly oneOf?: readonly string[];
  readonly prefix?: string;
  /** Matches if the header or key is a comma-separated list that has this text among its first 32 items. */
  readonly lists?: string;
  /**
   * Matches the header or key against an MQTT topic filter: levels are separated by `/`, `+` matches one, and
   * a final `#` any number.
   */
  readonly subject?: string;
  /** Matches if the header or key is a decimal number of at least this value. */
  readonly min?: number;
  /** Matches if the header or key is a decimal number of at most this value. */
  readonly max?: number;
}

export type JobFilter =
  | { readonly all: readonly JobFilter[] }
  | { readonly any: readonly JobFilter[] }
  | { readonly not: JobFilter }
  /** A JMS message selector on the headers, such as `region = 'eu' AND total > 100`. */
  | { readonly selector: string }
  | FieldFilter;

export interface FilteredRecord {
  readonly key: Uint8Array | null;
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[];
}

export type JobPredicate = (record: FilteredRecord) => boolean;

export const jobFilterLengthMax = 4_096;
export const jobFilterDepthMax = 16;
/** How many leading items of a comma-separated header or key a `lists` filter looks at. */
export const listedItemsMax = 32;

/** How many leading bytes of a header or key a filter tests. It is more than any text in a filter can have. */
const comparedBytesMax = 65_536;

type FieldTest = (text: string) => boolean;

/**
 * Compiles a job filter into a function that tests records.
 * @param text a `JobFilter` as JSON.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function compileJobFilter(text: string): JobPredicate {
  if (text.length > jobFilterLengthMax) throw invalid(`it exceeds ${jobFilterLengthMax} characters`);
  const filter = tryParseJson(text);
  if (filter === undefined) throw invalid('it is not JSON, such as {"header":"region","equals":"eu"}');
  return compile(filter, 1);
}

/**
 * A job filter that tests only whether one header equals `value`, or with `isListed` has it in a comma-separated
 * list.
 */
export interface JobTag {
  readonly header: string;
  readonly value: string;
  readonly isListed: boolean;
}

/**
 * Returns the header and value of a filter that is a single `equals` or `lists` test on a header, and
 * otherwise undefined.
 * @param text a valid filter as JSON.
 */
export function tagOfJobFilter(text: string): JobTag | undefined {
  const { header, ...tests } = JSON.parse(text) as FieldFilter;
  const value = tests.equals ?? tests.lists;
  const isTag = header !== undefined && value !== undefined && Object.keys(tests).length === 1;
  return isTag ? { header, value, isListed: tests.lists !== undefined } : undefined;
}

/**
 * Combines two valid job filters, as JSON, into a filter that accepts what either accepts. "" accepts every
 * record, and is also the result if the combination would exceed the limits on filters.
 */
export function unionOfJobFilters(one: string, other: string): string {
  if (one === "" || other === "") return "";
  const partsOf = (filter: JobFilter) => ("any" in filter ? filter.any : [filter]).map((part) => JSON.stringify(part));
  const parts = [...new Set([one, other].flatMap((text) => partsOf(JSON.parse(text))))];
  const union = parts.length === 1 ? parts[0]! : `{"any":[${parts}]}`;
  try {
    compileJobFilter(union);
    return union;
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return "";
  }
}

/** Splits a comma-separated header or key into the leading items that a `lists` filter looks at. */
export function listedItemsOf(text: string): string[] {
  return text.split(",", listedItemsMax);
}

/** Decodes a key or header value to the text that filters test: its first `comparedBytesMax` bytes, as UTF-8. */
export function comparedTextOf(bytes: Uint8Array): string {
  return decodeUtf8(bytes.subarray(0, comparedBytesMax));
}

function compile(filter: unknown, depth: number): JobPredicate {
  if (depth > jobFilterDepthMax) throw invalid(`it is nested more than ${jobFilterDepthMax} deep`);
  if (typeof filter !== "object" || filter === null || Array.isArray(filter)) throw invalid("expected an object");
  const entries = Object.entries(filter);
  const [name, operand] = entries.find(([key]) => ["all", "any", "not", "selector"].includes(key)) ?? [];
  if (name === undefined) return compileField(filter);
  if (entries.length > 1) throw invalid(`"${name}" must be the only field of its object`);
  if (name === "selector") return selectorPredicate(operand);
  if (name === "not") {
    const negated = compile(operand, depth + 1);
    return (record) => !negated(record);
  }
  if (!Array.isArray(operand)) throw invalid(`"${name}" takes a list of filters`);
  const parts = operand.map((part) => compile(part, depth + 1));
  return name === "all"
    ? (record) => parts.every((part) => part(record))
    : (record) => parts.some((part) => part(record));
}

function selectorPredicate(selector: unknown): JobPredicate {
  if (typeof selector !== "string") throw invalid('"selector" takes a string');
  const matches = compileSelector(selector);
  return ({ headers }) => {
    // A selector may name a long header hundreds of times.
    const texts = new Map<string, string | null>();
    return matches((name) => {
      if (!texts.has(name)) {
        const bytes = headers.findLast(({ key }) => key === name)?.value ?? null;
        texts.set(name, bytes && comparedTextOf(bytes));
      }
      return texts.get(name)!;
    });
  };
}

function compileField({ header, exists, ...operands }: Partial<Record<keyof FieldFilter, unknown>>): JobPredicate {
  if (header !== undefined && typeof header !== "string") throw invalid('"header" takes a string');
  if (exists !== undefined && typeof exists !== "boolean") throw invalid('"exists" takes true or false');
  const tests = Object.entries(operands).map(([name, operand]) => compileTest(name, operand));
  if (tests.length === 0 && exists === undefined) throw invalid("an object has no test");
  return ({ key, headers }) => {
    const bytes = header === undefined ? key : (headers.findLast((each) => each.key === header)?.value ?? null);
    if (bytes === null) return exists === false && tests.length === 0;
    if (exists === false) return false;
    const text = tests.length === 0 ? "" : comparedTextOf(bytes);
    return tests.every((test) => test(text));
  };
}

function compileTest(name: string, operand: unknown): FieldTest {
  if (name === "min" || name === "max") {
    if (typeof operand !== "number") throw invalid(`"${name}" takes a number`);
    return name === "min" ? (text) => numberOf(text) >= operand : (text) => numberOf(text) <= operand;
  }
  if (name === "oneOf") {
    if (!Array.isArray(operand) || operand.some((item) => typeof item !== "string"))
      throw invalid('"oneOf" takes a list of strings');
    const texts = new Set(operand);
    return (text) => texts.has(text);
  }
  if (name !== "equals" && name !== "prefix" && name !== "lists" && name !== "subject") {
    const known = "all, any, not, selector, header, exists, equals, oneOf, prefix, lists, subject, min and max";
    throw invalid(`${JSON.stringify(name.slice(0, 40))} is not one of ${known}`);
  }
  if (typeof operand !== "string") throw invalid(`"${name}" takes a string`);
  if (name === "subject") return subjectTest(operand);
  if (name === "lists") return (text) => listedItemsOf(text).includes(operand);
  return name === "equals" ? (text) => text === operand : (text) => text.startsWith(operand);
}

function subjectTest(pattern: string): FieldTest {
  const levels = pattern.split("/");
  const hasRest = levels.at(-1) === "#";
  if (hasRest) levels.pop();
  if (levels.some((level) => level !== "+" && /[+#]/.test(level)))
    throw invalid('in "subject", + must be a whole level, and # the whole last level');
  return (text) => {
    const found = text.split("/", levels.length + 1);
    const hasLength = hasRest ? found.length >= levels.length : found.length === levels.length;
    return hasLength && levels.every((level, at) => level === "+" || level === found[at]);
  };
}

function numberOf(text: string): number {
  return /^-?\d{1,30}(\.\d{1,30})?([eE][-+]?\d{1,3})?$/.test(text) ? Number(text) : Number.NaN;
}

function invalid(reason: string): ClusterError {
  return new ClusterError("INVALID_CONFIG", `the job filter is invalid: ${reason}`);
}
