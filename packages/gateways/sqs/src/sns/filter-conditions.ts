// The conditions of a filter policy: a value, or an object with one operator.

import { wildcard } from "@varve/model";
import { invalidValue, quoted, type SqsError } from "../errors.ts";
import { compileRange } from "../ip-address.ts";

/**
 * One condition of a filter policy. It tests the scalars that a message has under one key, which are none if it
 * lacks the key.
 */
type Condition = (leaves: readonly unknown[]) => boolean;
type Test = (leaf: unknown) => boolean;

export const badFilter = (cause: string): SqsError => invalidValue(`invalid FilterPolicy: ${cause}`);

export const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

const textOperators = new Map<string, (pattern: string) => (text: string) => boolean>([
  ["prefix", (pattern) => (text) => text.startsWith(pattern)],
  ["suffix", (pattern) => (text) => text.endsWith(pattern)],
  ["equals-ignore-case", equalsIgnoringCase],
  ["wildcard", wildcard],
  ["cidr", cidr],
]);
const negatable: readonly string[] = ["prefix", "suffix", "wildcard"];

const comparisons = new Map<unknown, (value: number, bound: number) => boolean>([
  ["=", (value, bound) => value === bound],
  ["<", (value, bound) => value < bound],
  ["<=", (value, bound) => value <= bound],
  [">", (value, bound) => value > bound],
  [">=", (value, bound) => value >= bound],
]);

export const isOperator = (name: string): boolean =>
  textOperators.has(name) || ["exists", "numeric", "anything-but"].includes(name);

/**
 * Compiles one condition of an SNS filter policy.
 * @throws {SqsError}
 */
export function compileCondition(rule: unknown): Condition {
  if (Array.isArray(rule)) throw badFilter("an array must not contain another");
  if (!isObject(rule)) return (leaves) => leaves.includes(rule);
  const [operator, operand] = operatorOf(rule);
  if (operator === "exists") {
    if (typeof operand !== "boolean") throw badFilter("exists takes true or false");
    return (leaves) => leaves.length > 0 === operand;
  }
  const test =
    operator === "numeric"
      ? numeric(operand)
      : operator === "anything-but"
        ? anythingBut(operand)
        : text(operator, operand);
  return (leaves) => leaves.some(test);
}

function operatorOf(rule: Readonly<Record<string, unknown>>): [string, unknown] {
  const [first, ...others] = Object.entries(rule);
  if (first === undefined || others.length > 0) throw badFilter("a condition must have exactly one operator");
  return first;
}

function text(operator: string, operand: unknown): Test {
  const compile = textOperators.get(operator);
  if (compile === undefined) throw badFilter(`${quoted(operator)} is not an operator`);
  if (typeof operand !== "string") throw badFilter(`${operator} takes a string`);
  const test = compile(operand);
  return (leaf) => typeof leaf === "string" && test(leaf);
}

function anythingBut(operand: unknown): Test {
  if (isObject(operand)) {
    const [operator, pattern] = operatorOf(operand);
    if (!negatable.includes(operator)) throw badFilter(`anything-but cannot contain ${quoted(operator)}`);
    const test = text(operator, pattern);
    return (leaf) => !test(leaf);
  }
  const values: readonly unknown[] = Array.isArray(operand) ? operand : [operand];
  if (values.length === 0 || !values.every((value) => typeof value === "string" || typeof value === "number"))
    throw badFilter("anything-but takes strings or numbers");
  const excluded = new Set<unknown>(values);
  return (leaf) => !excluded.has(leaf);
}

/** Compiles a `numeric` condition: one comparison, or a lower bound and then an upper one. */
function numeric(operand: unknown): Test {
  const terms: readonly unknown[] = Array.isArray(operand) ? operand : [];
  const [firstSign, first, secondSign, second] = terms;
  const [compare, compareUpper] = [comparisons.get(firstSign), comparisons.get(secondSign)];
  if (compare !== undefined && typeof first === "number") {
    if (terms.length === 2) return (leaf) => typeof leaf === "number" && compare(leaf, first);
    const isRange =
      terms.length === 4 && `${firstSign}`.startsWith(">") && compareUpper && `${secondSign}`.startsWith("<");
    if (isRange && typeof second === "number" && first < second)
      return (leaf) => typeof leaf === "number" && compare(leaf, first) && compareUpper(leaf, second);
  }
  throw badFilter('numeric takes one comparison, as in ["<", 5], or a range, as in [">=", 1, "<", 5]');
}

function equalsIgnoringCase(pattern: string): (text: string) => boolean {
  const lower = pattern.toLowerCase();
  return (text) => text.toLowerCase() === lower;
}

function cidr(pattern: string): (text: string) => boolean {
  const contains = pattern.includes("/") ? compileRange(pattern) : undefined;
  if (contains === undefined) throw badFilter(`${quoted(pattern)} is not a CIDR range`);
  return contains;
}
