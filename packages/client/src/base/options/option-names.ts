// Finds the options that a call does not know. Each call words its own warning or error.

import { ClusterError } from "@varve/model";
import { describeValue } from "../errors/describe-value.ts";

/**
 * The properties of an options object that count as given. Released calls differ in this.
 * - "set": own properties whose value is not undefined.
 * - "present": all own properties.
 * - "set-or-inherited": own and inherited properties whose value is not undefined.
 */
type Counted = "set" | "present" | "set-or-inherited";

const noNames: readonly string[] = [];

/**
 * Lists the names in `given` that are not known, in their order. Every send calls this, so it
 * allocates nothing unless a name is unknown.
 * @param known a list of the valid names, or an object that has them as keys.
 */
export function unknownOptionNames(
  given: object | undefined,
  known: readonly string[] | object,
  counted: Counted = "set",
): readonly string[] {
  let unknown: string[] | undefined;
  for (const name in given) {
    if (Array.isArray(known) ? known.includes(name) : name in known) continue;
    if (counted !== "set-or-inherited" && !Object.hasOwn(given, name)) continue;
    if (counted !== "present" && given[name as keyof object] === undefined) continue;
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
