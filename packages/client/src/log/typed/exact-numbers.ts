// Passes integers beyond 2^53 between JSON and a schema without rounding them.
//
// Such an integer is parsed as a bigint. But JavaScript writes a float from 2^53 to 1e21 as an integer too, so a
// schema that rejects the bigint gets a number instead, if that number would be written with the same digits.

import { andThen, type MaybePromise } from "../../base/async/maybe-promise.ts";
import { keysOf } from "./errors.ts";
import type { SchemaIssue } from "./standard-schema.ts";

type Fields = Record<PropertyKey, unknown>;

/**
 * Validates the result of `parseJsonExactly`, which it may change.
 * @param onNumbers gets the issues for which bigints have become numbers.
 */
export function validateExactly<Result extends object>(
  value: unknown,
  validate: (value: unknown) => MaybePromise<Result>,
  onNumbers?: (issues: readonly SchemaIssue[]) => void,
): MaybePromise<Result> {
  return andThen(validate(value), (result) => {
    const { issues } = result as { readonly issues?: readonly SchemaIssue[] };
    const changed = issues && withNumbers(value, issues);
    if (changed === undefined) return result;
    onNumbers?.(issues!);
    return validate(changed);
  });
}

/**
 * Turns the bigints at or below the issues' paths into numbers, where that keeps their digits.
 * @returns the value, which is changed in place, or undefined if it has no such bigint.
 */
export function withNumbers(value: unknown, issues: readonly Pick<SchemaIssue, "path">[]): unknown {
  const root: Fields = { value };
  const visited = new Set<unknown>();
  let isChanged = false;
  const places = issues.map(({ path }): [Fields | undefined, PropertyKey] => {
    const keys = ["value", ...keysOf(path)];
    return [keys.slice(0, -1).reduce<Fields | undefined>((parent, key) => parent?.[key] as Fields, root), keys.at(-1)!];
  });
  for (const [parent, key] of places) {
    const field = parent?.[key];
    if (typeof field === "bigint" && `${Number(field)}` === `${field}`) {
      parent![key] = Number(field);
      isChanged = true;
    } else if (typeof field === "object" && field !== null && !visited.has(field)) {
      visited.add(field);
      for (const inner of Object.keys(field)) places.push([field as Fields, inner]);
    }
  }
  return isChanged ? root.value : undefined;
}
