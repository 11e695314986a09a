// Record filters written in CEL (Common Expression Language). The library loads on first use.

import type { ASTNode, Environment } from "@marcbachmann/cel-js";
import { ClusterError, type DecodedField, type DecodedRecord, type DecodeNeeds, type RecordView } from "@varve/client";
import { decodedSize } from "@varve/client/tooling";
import { decodeUtf8, withoutBom } from "@varve/model";
import { parseJsonExactly, schemaIdOf } from "@varve/record";
import { parseWithRe2 } from "./filter-regex.ts";
import { methodCalls, nodesOf, useStoredBytes } from "./filter-syntax.ts";

/** Records that a filter left out because it could not evaluate them. */
export interface FilterFailures {
  /** The number of records whose value the filter needed, but which is not JSON. */
  notJson: number;
  /** The number of records that lack a field or header that the filter needed. */
  missingField: number;
  /**
   * The number of records with any other evaluation error, such as comparing a string with a
   * number.
   */
  otherError: number;
}

export interface RecordFilter {
  /**
   * Whether the record passes the filter. A record that cannot be evaluated does not match and is
   * counted. Throws only for a size limit with `fails`.
   * @param decoded what a `RecordDecoder` gives for `needs`.
   */
  matches(partition: number, record: RecordView, decoded?: DecodedRecord): boolean;
  /** Which of key and value the expression reads, and so must be decoded if they have a registered schema. */
  readonly needs?: DecodeNeeds;
  readonly failures: Readonly<FilterFailures>;
  /** One line on the failures so far, naming the first; undefined if there were none. */
  warning(): string | undefined;
}

const variableTypes = {
  key: "dyn",
  value: "dyn",
  text: "dyn",
  keyText: "string",
  valueText: "string",
  headers: "map<string, dyn>",
  partition: "int",
  offset: "int",
  timestamp: "int",
} as const;

/** The largest record that a filter tests, with its key, value and headers. */
export interface FilterSizeLimit {
  readonly bytesMax: number;
  /** Whether a larger record throws INVALID_REQUEST, for a reader that could not report it as a failure. */
  readonly fails: boolean;
}

/** The CEL environment that all filters share, since it takes far more memory than an expression. */
let sharedEnvironment: Promise<Environment> | undefined;

/**
 * Compiles a CEL expression into a record filter.
 * @throws {ClusterError} INVALID_CONFIG for bad syntax, an unknown name or a non-boolean result.
 */
export async function compileFilter(expression: string, limit?: FilterSizeLimit): Promise<RecordFilter> {
  sharedEnvironment ??= loadEnvironment();
  const environment = await sharedEnvironment;
  checkDepth(environment, expression);
  const { error, type } = environment.check(expression);
  if (error !== undefined) {
    const hint =
      error.code === "unknown_variable" ? `\nA filter can use ${Object.keys(variableTypes).join(", ")}.` : "";
    throw new ClusterError("INVALID_CONFIG", `invalid filter: ${error.message.replace("\n\n", "\n")}${hint}`);
  }
  if (type !== "bool" && type !== "dyn") {
    throw new ClusterError(
      "INVALID_CONFIG",
      `invalid filter: ${expression} has type ${type}; a filter must be true or false`,
    );
  }
  let evaluate = environment.parse(expression);
  if (methodCalls(evaluate.ast, "matches").length > 0) evaluate = await parseWithRe2(environment, expression);
  useStoredBytes(evaluate.ast);
  // The library's own functions change all of Unicode, and cannot be replaced.
  for (const name of asciiFunctions.keys())
    for (const call of methodCalls(evaluate.ast, name)) call.args[0] = `${name}Only`;
  const failures: FilterFailures = { notJson: 0, missingField: 0, otherError: 0 };
  let first: string | undefined;
  return {
    failures,
    needs: { key: needOf(evaluate.ast, "key"), value: needOf(evaluate.ast, "value") },
    matches(partition, record, decoded = {}) {
      const isTooLarge = limit !== undefined && sizeOf(record, decoded) > limit.bytesMax;
      const rule = isTooLarge ? `this filter takes records of at most ${limit.bytesMax} bytes` : "";
      if (isTooLarge && limit.fails) {
        const advice = "use a shorter pattern and no loop, start behind that record, or filter with `varve consume`";
        const place = `partition ${partition} offset ${record.offset}`;
        throw new ClusterError("INVALID_REQUEST", `${place} cannot be tested, since ${rule}; ${advice}`);
      }
      try {
        if (isTooLarge) throw new RangeError(rule);
        const result: unknown = evaluate(new Variables(partition, record, decoded));
        if (typeof result !== "boolean") throw new TypeError("the result is not true or false");
        return result;
      } catch (thrown) {
        const { code, message } = thrown as Error & { readonly code?: string };
        failures[thrown === notJson ? "notJson" : code === "no_such_key" ? "missingField" : "otherError"] += 1;
        const misfit = thrown === notJson ? whyUndecoded(record.value, decoded.value) : "";
        // The message may quote record data, so control characters are dropped.
        first ??= `partition ${partition} offset ${record.offset}: ${(message + misfit).split(/\p{Cc}/u)[0]!.slice(0, 200)}`;
        return false;
      }
    },
    warning() {
      if (first === undefined) return undefined;
      const counts = {
        "not JSON": failures.notJson,
        "missing a field": failures.missingField,
        "with another error": failures.otherError,
      };
      const parts = Object.entries(counts).flatMap(([cause, count]) => (count === 0 ? [] : `${count} ${cause}`));
      return `the filter skipped records that it could not evaluate: ${parts.join(", ")} (first at ${first})`;
    },
  };
}

/** Rejects an expression whose check would overflow the stack. That check reports any other error. */
function checkDepth(environment: Environment, expression: string): void {
  try {
    nodesOf(environment.parse(expression).ast);
  } catch (error) {
    if (error instanceof ClusterError) throw error;
  }
}

function whyUndecoded(bytes: Uint8Array | null, decoded: DecodedField | undefined): string {
  const id = schemaIdOf(bytes);
  if (id === undefined) return "";
  if (decoded?.error === undefined) return `; if it starts with a schema id, schema ${id} is not registered here`;
  return `, and does not fit schema ${id}: ${decoded.error}`;
}

function needOf(node: ASTNode, field: "key" | "value"): DecodeNeeds["key"] {
  const reads = (variable: string) => nodesOf(node).some(({ op, args }) => op === "id" && args === variable);
  return reads(field) ? "required" : reads(`${field}Text`) ? "optional" : undefined;
}

function sizeOf(record: RecordView, decoded: DecodedRecord): number {
  const fields = [record.key, record.value, ...record.headers().flatMap(({ key, value }) => [key, value])];
  const bytes = fields.reduce((sum, field) => sum + (field?.length ?? 0), 0);
  return Math.max(bytes, decodedSize(decoded));
}

async function loadEnvironment(): Promise<Environment> {
  const { Environment } = await import("@marcbachmann/cel-js");
  const environment = new Environment({ homogeneousAggregateLiterals: false, enableOptionalTypes: true });
  for (const [name, type] of Object.entries(variableTypes)) environment.registerVariable(name, type);
  for (const name of ["keyBytes", "valueBytes", "headerBytes"]) environment.registerVariable(name, "dyn");
  // JSON numbers are CEL doubles and `2` is an int, so standard CEL rejects `value.total * 2`.
  for (const [operator, apply] of Object.entries(arithmetic)) {
    for (const operands of [`double ${operator} int`, `int ${operator} double`]) {
      environment.registerOperator(`${operands}: double`, (left, right) => apply(Number(left), Number(right)));
    }
  }
  // The library orders numbers of different types, but tests their equality only if one is `dyn`.
  for (const operands of ["double == int", "double == uint", "int == uint"])
    environment.registerOperator(operands, isSameNumber);
  for (const [name, convert] of asciiFunctions) environment.registerFunction(`string.${name}Only(): string`, convert);
  return environment;
}

/** Whether two numbers are equal, even if one is a bigint. `<=` compares a number with a bigint exactly. */
function isSameNumber(left: number | bigint, right: number | bigint): boolean {
  return left <= right && left >= right;
}

const nonAscii = /[^\0-\x7f]/;
const asciiFunctions: ReadonlyMap<string, (text: string) => string> = new Map([
  [
    "lowerAscii",
    (text: string) => (nonAscii.test(text) ? text.replace(/[A-Z]+/g, (run) => run.toLowerCase()) : text.toLowerCase()),
  ],
  [
    "upperAscii",
    (text: string) => (nonAscii.test(text) ? text.replace(/[a-z]+/g, (run) => run.toUpperCase()) : text.toUpperCase()),
  ],
]);

const arithmetic: Readonly<Record<string, (left: number, right: number) => number>> = {
  "+": (left, right) => left + right,
  "-": (left, right) => left - right,
  "*": (left, right) => left * right,
  "/": (left, right) => left / right,
  "%": (left, right) => left % right,
};

const notJson = new Error("the value is not JSON");

function decode(bytes: Uint8Array | null): string | null {
  return bytes === null ? null : decodeUtf8(bytes);
}

/** A key or value as a reader sees it: JSON if its schema has decoded it, and otherwise its text. */
function shownText(bytes: Uint8Array | null, field: DecodedField | undefined): string {
  return field === undefined || field.error !== undefined ? (decode(bytes) ?? "") : field.json();
}

/** The variables of a CEL filter for one record. Only the parts that the expression reads are decoded. */
class Variables {
  readonly partition: bigint;
  readonly #record: RecordView;
  readonly #decoded: DecodedRecord;
  #key: unknown;
  #value: unknown;

  constructor(partition: number, record: RecordView, decoded: DecodedRecord) {
    this.#decoded = decoded;
    this.partition = BigInt(partition);
    this.#record = record;
  }

  get key(): unknown {
    const field = this.#decoded.key;
    this.#key ??= field === undefined || field.error !== undefined ? decode(this.#record.key) : fromDecoded(field);
    return this.#key;
  }

  get text(): string | null {
    return decode(this.#record.value);
  }

  get keyText(): string {
    return shownText(this.#record.key, this.#decoded.key);
  }

  get valueText(): string {
    return shownText(this.#record.value, this.#decoded.value);
  }

  get value(): unknown {
    const field = this.#decoded.value;
    this.#value ??=
      field === undefined || field.error !== undefined
        ? parseJson(withoutBom(this.text ?? "null"))
        : fromDecoded(field);
    return this.#value;
  }

  /** The record's headers by name. The first of repeated headers wins, as in `ConsumerRecord.header`. */
  get headers(): ReadonlyMap<string, string | null> {
    return new Map(Array.from(this.headerBytes, ([key, value]) => [key, decode(value)]));
  }

  get keyBytes(): Uint8Array | null {
    return this.#record.key;
  }

  get valueBytes(): Uint8Array | null {
    return this.#record.value;
  }

  get headerBytes(): ReadonlyMap<string, Uint8Array | null> {
    const headers = this.#record.headers().toReversed();
    return new Map(headers.map(({ key, value }) => [key, value]));
  }

  get offset(): bigint {
    return BigInt(this.#record.offset);
  }

  get timestamp(): bigint {
    return BigInt(this.#record.timestamp);
  }
}

function parseJson(text: string): unknown {
  try {
    return parseJsonExactly(text, text.includes('"constructor"') ? hideConstructor : undefined);
  } catch {
    throw notJson;
  }
}

/**
 * Converts an object with a `constructor` field to a map, since the CEL library would take that field for the
 * object's type.
 */
function hideConstructor(object: object): object {
  return Object.hasOwn(object, "constructor") ? new Map(Object.entries(object)) : object;
}

/**
 * Converts a field that was decoded with its schema to the value that a filter sees, which is the same as in its
 * JSON.
 */
function fromDecoded(field: DecodedField & { readonly error?: undefined }): unknown {
  return isPlain(field.value) ? field.value : parseJson(field.json());
}

function isPlain(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return typeof value !== "number" || Number.isFinite(value);
  return !ArrayBuffer.isView(value) && !Object.hasOwn(value, "constructor") && Object.values(value).every(isPlain);
}
