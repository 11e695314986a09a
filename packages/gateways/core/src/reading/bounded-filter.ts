// Compiles a caller's CEL filter, but only if its cost is linear in the size of a record.

import type { ASTNode, Environment } from "@marcbachmann/cel-js";
import { ClusterError } from "@varve/model";
import { compileFilter, type RecordFilter } from "@varve/replay";
import {
  filterAdditionsMax,
  filterLengthMax,
  filterLoopBytesMax,
  filterRegexSizeMax,
  filterSubstringLengthMax,
  filterTermsMax,
  simpleFilterLengthMax,
  simpleFilterTermsMax,
} from "../limits.ts";

/** Even the shortest pattern costs as much per byte as one of this size. */
const patternSizeMin = 12;
const loops = ["exists", "all", "exists_one", "filter"];
// biome-ignore format: keeps the list compact
const functions = [
  "has", "size", "contains", "startsWith", "endsWith", "matches", "lowerAscii", "upperAscii", "trim",
  "int", "uint", "double", "string", "bytes", "bool", "type", "dyn", "hasValue", "orValue",
];
const textVariables = ["text", "keyText", "valueText"];
/** The CEL variables whose values can be as large as the record. */
const recordVariables = ["key", "value", ...textVariables, "headers", "keyBytes", "valueBytes", "headerBytes"];
const scalarVariables = ["key", ...textVariables, "partition", "offset", "timestamp"];
const conversions = ["string", "int", "uint", "double", "bytes", "bool"];

export interface BoundedFilter extends RecordFilter {
  /** Whether the filter is short, with few terms and no loop or pattern, so that it takes little memory. */
  readonly isSimple: boolean;
}

let parser: Promise<Environment> | undefined;

/**
 * Compiles a client's CEL record filter.
 * @param tooLarge what a record does that would take too long to test. Only a reader that shows the filter's
 * `warning` may choose "warn".
 * @throws {ClusterError} INVALID_REQUEST if the filter is invalid or could be costly.
 */
export async function compileBoundedFilter(
  expression: string,
  tooLarge: "warn" | "fail" = "warn",
): Promise<BoundedFilter> {
  if (expression.length > filterLengthMax)
    throw costly(`it has ${expression.length} characters, the limit is ${filterLengthMax}`);
  parser ??= import("@marcbachmann/cel-js").then((cel) => new cel.Environment({ enableOptionalTypes: true }));
  const environment = await parser;
  const check = new CostCheck();
  try {
    check.visit(environment.parse(expression).ast, []);
  } catch (error) {
    throw error instanceof ClusterError
      ? error
      : new ClusterError("INVALID_REQUEST", `invalid filter: ${(error as Error).message}`);
  }
  const { recordBytesMax: bytesMax } = check;
  const limit = bytesMax === undefined ? undefined : { bytesMax, fails: tooLarge === "fail" };
  const filter = await compileFilter(expression, limit).catch((error: Error) => {
    throw new ClusterError("INVALID_REQUEST", error.message);
  });
  return {
    ...filter,
    isSimple: limit === undefined && check.terms <= simpleFilterTermsMax && expression.length <= simpleFilterLengthMax,
  };
}

class CostCheck {
  #hasLoop = false;
  terms = 0;
  #additions = 0;
  #patternLength = 0;
  #regexSize = 0;

  /** Loops and patterns take many steps per byte. A pattern's steps grow with its size, so a short one may read more. */
  get recordBytesMax(): number | undefined {
    if (this.#hasLoop) return filterLoopBytesMax;
    if (this.#regexSize === 0) return undefined;
    return Math.floor(filterLoopBytesMax * Math.max(1, filterRegexSizeMax / this.#regexSize));
  }

  /**
   * Checks the cost of a CEL expression and its children.
   * @param items the variables of the enclosing loops, innermost last.
   */
  visit(node: ASTNode, items: readonly string[]): void {
    if (++this.terms > filterTermsMax) throw costly(`it has more than ${filterTermsMax} terms`);
    if (node.op === "value") return;
    if (node.op === "id") return checkVariable(node.args, items);
    if (node.op === "+" && ++this.#additions > filterAdditionsMax)
      throw costly(`it uses + more than ${filterAdditionsMax} times`);
    if (node.op === "rcall" && loops.includes(node.args[0])) return this.#visitLoop(node.args, items);
    if (node.op === "rcall" && node.args[0] === "matches") this.#checkPattern(node.args[2][0]);
    if (node.op === "rcall" && node.args[0] === "contains") checkSubstring(node.args[2][0]);
    if ((node.op === "call" || node.op === "rcall") && !functions.includes(node.args[0])) {
      throw new ClusterError(
        "INVALID_REQUEST",
        `a filter cannot call ${node.args[0]}, only ${[...functions, ...loops].join(", ")}`,
      );
    }
    for (const child of [node.args].flat(2)) if (typeof child === "object") this.visit(child, items);
    if (node.op === "in") checkMembership(node.args, items);
  }

  #visitLoop(
    [name, list, [item, ...body]]: readonly [string, ASTNode, readonly ASTNode[]],
    items: readonly string[],
  ): void {
    const root = rootOf(list);
    if (root === undefined || root !== (items.at(-1) ?? root))
      throw costly(`${name} must loop over a field of ${items.at(-1) ?? "the record"}`);
    this.#hasLoop = true;
    this.visit(list, items);
    for (const node of body) this.visit(node, [...items, String(item!.args)]);
  }

  #checkPattern(node: ASTNode | undefined): void {
    if (node?.op !== "value" || typeof node.args !== "string")
      throw costly("the pattern of matches must be a string literal");
    // Wide Unicode classes take up to a second to compile. An escaped backslash starts no class.
    if (/\\p|\\x\{|-[^ -~]/i.test(node.args.replaceAll("\\\\", "_")))
      throw costly("its pattern has a Unicode class or range");
    this.#patternLength += expandedSize(node.args);
    this.#regexSize += Math.max(patternSizeMin, expandedSize(node.args));
    if (this.#patternLength > filterRegexSizeMax)
      throw costly("its patterns are too long, or their repeat counts too large");
  }
}

/** An upper bound for a pattern's length with its repeats written out. */
export function expandedSize(pattern: string): number {
  let [size, factor] = [pattern.length, 1];
  for (const [, before, min, max] of pattern.matchAll(/(\)?)\{(\d+)(?:,(\d*))?\}/g)) {
    const count = Math.max(1, Number(min), Number(max ?? 0));
    if (before === ")") factor *= count;
    else size += count;
  }
  return size * factor;
}

/**
 * Rejects a substring search that could be slow. V8 finds a short string in linear time, but a long one in the
 * product of both lengths.
 */
function checkSubstring(node: ASTNode | undefined): void {
  if (node?.op === "value" && String(node.args).length <= filterSubstringLengthMax) return;
  throw costly(`the argument of contains must be a string literal of at most ${filterSubstringLengthMax} characters`);
}

/** Rejects an `in` whose left side could be an object. The CEL library would list its keys again for each element. */
function checkMembership([element, collection]: readonly [ASTNode, ASTNode], items: readonly string[]): void {
  const isScalar =
    element.op === "value" ||
    (element.op === "id" && scalarVariables.includes(element.args) && !items.includes(element.args)) ||
    (element.op === "call" && conversions.includes(element.args[0]));
  if (isScalar || collection.op === "list" || collection.op === "map") return;
  throw costly("the left side of `in` could be an object; convert it, as in string(value.user) in value.admins");
}

/** Rejects a large variable inside a loop, other than the loop's own item, since that would take quadratic time. */
function checkVariable(name: string, items: readonly string[]): void {
  if (items.length === 0 || name === items.at(-1) || !(recordVariables.includes(name) || items.includes(name))) return;
  throw costly(`the loop over ${items.at(-1)} also reads ${name}; inside a loop, use only its own variable`);
}

/** The variable of a path such as `a.b[0].c`. */
function rootOf(node: ASTNode): string | undefined {
  return node.op === "id" ? node.args : node.op === "." || node.op === "[]" ? rootOf(node.args[0]) : undefined;
}

function costly(problem: string): ClusterError {
  return new ClusterError("INVALID_REQUEST", `the filter is too costly: ${problem}`);
}
