// Record filters written in CEL (Common Expression Language). The library loads on first use.

import type { Environment } from "@marcbachmann/cel-js";
import { ClusterError, type RecordView } from "@varve/client";
import { methodCalls, parseWithRe2 } from "./filter-regex.ts";

/** Records that a filter left out because it could not evaluate them. */
export interface FilterFailures {
  /** The expression needed `value`, and the value is not JSON. */
  notJson: number;
  /** The expression needed a field or header that the record lacks. */
  missingField: number;
  /** Any other evaluation error, such as comparing a string with a number. */
  otherError: number;
}

export interface RecordFilter {
  /** Never throws: a record that cannot be evaluated does not match and is counted. */
  matches(partition: number, record: RecordView): boolean;
  readonly failures: Readonly<FilterFailures>;
  /** One line on the failures so far, naming the first; undefined if there were none. */
  warning(): string | undefined;
}

const variableTypes = {
  key: "dyn",
  value: "dyn",
  text: "dyn",
  headers: "map<string, dyn>",
  partition: "int",
  offset: "int",
  timestamp: "int",
} as const;

/** An environment takes far more memory than an expression, so filters share one. */
let sharedEnvironment: Promise<Environment> | undefined;

/**
 * @param recordBytesMax a record with a larger key, value and headers counts as a failure.
 * @throws {ClusterError} INVALID_CONFIG for bad syntax, an unknown name or a non-boolean result.
 */
export async function compileFilter(expression: string, recordBytesMax?: number): Promise<RecordFilter> {
  sharedEnvironment ??= loadEnvironment();
  const environment = await sharedEnvironment;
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
  // The library's own functions change all of Unicode, and cannot be replaced.
  for (const name of asciiFunctions.keys())
    for (const call of methodCalls(evaluate.ast, name)) call.args[0] = `${name}Only`;
  const failures: FilterFailures = { notJson: 0, missingField: 0, otherError: 0 };
  let first: string | undefined;
  return {
    failures,
    matches(partition, record) {
      try {
        if (recordBytesMax !== undefined && sizeOf(record) > recordBytesMax)
          throw new RangeError(`this filter takes records of at most ${recordBytesMax} bytes`);
        const result: unknown = evaluate(new Variables(partition, record));
        if (typeof result !== "boolean") throw new TypeError("the result is not true or false");
        return result;
      } catch (thrown) {
        const { code, message } = thrown as Error & { readonly code?: string };
        failures[thrown === notJson ? "notJson" : code === "no_such_key" ? "missingField" : "otherError"] += 1;
        // The message may quote record data, so control characters are dropped.
        first ??= `partition ${partition} offset ${record.offset}: ${message.split(/\p{Cc}/u)[0]!.slice(0, 200)}`;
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

function sizeOf(record: RecordView): number {
  const fields = [record.key, record.value, ...record.headers().flatMap(({ key, value }) => [key, value])];
  return fields.reduce((bytes, field) => bytes + (field?.length ?? 0), 0);
}

async function loadEnvironment(): Promise<Environment> {
  const { Environment } = await import("@marcbachmann/cel-js");
  const environment = new Environment({ homogeneousAggregateLiterals: false, enableOptionalTypes: true });
  for (const [name, type] of Object.entries(variableTypes)) environment.registerVariable(name, type);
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

/** `<=` compares a number with a bigint exactly. */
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
const decoder = new TextDecoder();

function decode(bytes: Uint8Array | null): string | null {
  return bytes === null ? null : decoder.decode(bytes);
}

/** Decodes only the parts of a record that the expression reads. */
class Variables {
  readonly partition: bigint;
  readonly #record: RecordView;
  #value: unknown;

  constructor(partition: number, record: RecordView) {
    this.partition = BigInt(partition);
    this.#record = record;
  }

  get key(): string | null {
    return decode(this.#record.key);
  }

  get text(): string | null {
    return decode(this.#record.value);
  }

  get value(): unknown {
    this.#value ??= parseJson(this.text ?? "null");
    return this.#value;
  }

  /** The first of repeated headers wins, as in `ConsumerRecord.header`. */
  get headers(): ReadonlyMap<string, string | null> {
    const headers = this.#record.headers().toReversed();
    return new Map(headers.map(({ key, value }) => [key, decode(value)]));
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
    return /\d{16}|"constructor"/.test(text) ? parseExactly(text) : JSON.parse(text);
  } catch {
    throw notJson;
  }
}

const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"?|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/g;
const firstPlaceholder = 2 ** 53;

/**
 * Keeps 64-bit ids exact, and hides a `constructor` field, which the library takes for a type.
 * Node 20 gives a reviver no source text, so every number beyond the safe range is set aside first
 * and replaced by a placeholder from that range.
 */
function parseExactly(text: string): unknown {
  const largeNumbers = new Map<unknown, bigint | number>();
  const replaced = text.replace(stringOrNumber, (token) => {
    if (token.startsWith('"') || Math.abs(Number(token)) < firstPlaceholder) return token;
    const placeholder = firstPlaceholder + 2 * largeNumbers.size;
    largeNumbers.set(placeholder, /^-?\d+$/.test(token) ? BigInt(token) : Number(token));
    return ` ${placeholder} `;
  });
  return JSON.parse(replaced, (_key, value: unknown) => {
    if (typeof value === "number") return largeNumbers.get(value) ?? value;
    return typeof value === "object" && value !== null && Object.hasOwn(value, "constructor")
      ? new Map(Object.entries(value))
      : value;
  });
}
