// Finds the options that a call does not know. Each call words its own warning or error.

import { ClusterError } from "@varve/model";
import { describeValue } from "../errors/describe-value.ts";

const noNames: readonly string[] = [];

/**
 * Lists the own properties of `given` that are set but not known, in their order. Every send calls
 * this, so it allocates nothing unless a name is unknown.
 * @param known a list of the valid names, or an object that has them as keys.
 */
export function unknownOptionNames(given: object | undefined, known: readonly string[] | object): readonly string[] {
  let unknown: string[] | undefined;
  for (const name in given) {
    if (Array.isArray(known) ? known.includes(name) : name in known) continue;
    if (!Object.hasOwn(given, name) || given[name as keyof object] === undefined) continue;
    unknown ??= [];
    unknown.push(name);
  }
  return unknown ?? noNames;
}

/**
 * Rejects unknown options, for calls where a warning is not enough: a schedule with a misspelt
 * `timeZone` would tick at the wrong times.
 * @param what names the call or object at the start of the error message.
 * @param advice what to append to the message, by the name of the unknown option.
 * @throws {ClusterError} INVALID_CONFIG unless `given` is an object that sets only `known` names.
 */
export function checkNames(
  what: string,
  given: object,
  known: readonly string[],
  advice?: ReadonlyMap<string, string>,
): void {
  if (typeof given !== "object" || given === null)
    throw new ClusterError("INVALID_CONFIG", `${what} is an object, not ${describeValue(given)}`);
  const [unknown] = unknownOptionNames(given, known);
  if (unknown === undefined) return;
  const hint = advice?.has(unknown) ? `; ${advice.get(unknown)}` : "";
  throw new ClusterError("INVALID_CONFIG", `${what} has no option ${unknown}; it has ${known.join(", ")}${hint}`);
}
