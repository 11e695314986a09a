// Checks a subscription's filter policy, and compiles it to a test of a message's attributes or JSON body.

import { quoted } from "../errors.ts";
import { snsFilterCombinationsMax, snsFilterDepthMax, snsFilterKeysMax } from "../limits.ts";
import { badFilter, compileCondition, isObject, isOperator } from "./filter-conditions.ts";

type Members = Readonly<Record<string, unknown>>;

interface Compiled {
  /**
   * Whether a message's value matches this part of the policy.
   * @param value undefined if the message lacks it.
   */
  matches(value: unknown): boolean;
  /** The number of names that have conditions, as SNS counts them for its limits. */
  readonly keys: number;
  readonly combinations: number;
}

/**
 * Compiles a subscription's filter policy.
 * @returns undefined without a policy.
 * @throws {SqsError}
 */
export function compileFilterPolicy({
  FilterPolicy: text,
  FilterPolicyScope: scope,
}: Readonly<Record<string, string>>): ((document: unknown) => boolean) | undefined {
  if (text === undefined) return undefined;
  const { matches, keys, combinations } = compileObject(JSON.parse(text), 1, 0, scope === "MessageBody");
  if (keys > snsFilterKeysMax) throw badFilter(`it may have conditions for ${snsFilterKeysMax} keys, not ${keys}`);
  if (combinations > snsFilterCombinationsMax)
    throw badFilter(`it may have ${snsFilterCombinationsMax} combinations of values, not ${combinations}`);
  return matches;
}

/**
 * Compiles an object of a filter policy. All its members must match; in an array of objects, one object must match
 * them all.
 */
function compileObject(policy: Members, level: number, depth: number, mayNest: boolean): Compiled {
  if (depth >= snsFilterDepthMax) throw badFilter(`it is nested over ${snsFilterDepthMax} levels deep`);
  const parts = Object.entries(policy).map(([name, rule]): Compiled => {
    if (name === "$or" && isAlternatives(rule))
      return anyOf(rule.map((one) => compileObject(one, level, depth + 1, mayNest)));
    if (Array.isArray(rule)) return memberOf(name, compileConditions(rule, level));
    if (!isObject(rule)) throw badFilter(`${quoted(name)} must have an object or an array`);
    if (!mayNest) throw badFilter("only FilterPolicyScope=MessageBody allows nested keys");
    return memberOf(name, compileObject(rule, level + 1, depth + 1, mayNest));
  });
  if (parts.length === 0) throw badFilter("an object must not be empty");
  const matchesAll = (value: unknown) => parts.every((part) => part.matches(value));
  return {
    matches(value) {
      const items = itemsOf(value);
      return items.length === 0 ? matchesAll(undefined) : items.some(matchesAll);
    },
    keys: parts.reduce((sum, { keys }) => sum + keys, 0),
    combinations: parts.reduce((product, { combinations }) => product * combinations, 1),
  };
}

/**
 * Compiles a key's list of conditions, of which any must match. Only a scalar, or an array with one, counts as
 * present.
 */
function compileConditions(rules: readonly unknown[], level: number): Compiled {
  if (rules.length === 0) throw badFilter("an array must not be empty");
  const conditions = rules.map(compileCondition);
  return {
    matches(value) {
      const leaves = itemsOf(value).filter((item) => item === null || typeof item !== "object");
      return conditions.some((condition) => condition(leaves));
    },
    keys: 1,
    combinations: rules.length * level,
  };
}

const memberOf = (name: string, inner: Compiled): Compiled => ({
  ...inner,
  matches: (value) => inner.matches(valuesAt(value, name, 0)),
});

/** Returns a message's values at a policy's key, in which a dot may also lead into a nested object. */
function valuesAt(value: unknown, path: string, depth: number): unknown[] {
  if (!isObject(value) || depth === snsFilterDepthMax) return [];
  if (!path.includes(".")) return Object.hasOwn(value, path) ? [value[path]] : [];
  return Object.entries(value).flatMap(([key, member]) => {
    if (key === path) return [member];
    if (path[key.length] !== "." || !path.startsWith(key)) return [];
    return itemsOf(member).flatMap((item) => valuesAt(item, path.slice(key.length + 1), depth + 1));
  });
}

const anyOf = (parts: readonly Compiled[]): Compiled => ({
  matches: (value) => parts.some((part) => part.matches(value)),
  keys: Math.max(...parts.map(({ keys }) => keys)),
  combinations: parts.reduce((sum, { combinations }) => sum + combinations, 0),
});

/** Whether the value of `$or` is a list of alternative policies. If not, `$or` is an ordinary key with conditions. */
const isAlternatives = (rule: unknown): rule is readonly Members[] =>
  Array.isArray(rule) && rule.length > 1 && rule.every((one) => isObject(one) && !Object.keys(one).some(isOperator));

function itemsOf(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value.flat(snsFilterDepthMax);
  return value === undefined ? [] : [value];
}
