// Writes a result as the JSON that the query protocol returns for `Accept: application/json`.

import type { Output } from "./codec.ts";
import { entryNames } from "./xml.ts";

/** The members that AWS spells in lower case in the query protocol's JSON. */
const renamed = new Map([
  ["Messages", "messages"],
  ["QueueUrls", "queueUrls"],
]);

/** Converts a result to the query protocol's JSON. As in its XML, a map is a list of pairs. */
export function queryJsonOf(output: Output): Output {
  return Object.fromEntries(
    Object.entries(output).map(([name, value]) => [renamed.get(name) ?? name, memberOf(name, value)]),
  );
}

function memberOf(name: string, value: Output[string]): Output[string] {
  if (typeof value !== "object") return value;
  if (Array.isArray(value)) return value.map((item) => (typeof item === "string" ? item : queryJsonOf(item)));
  const key = entryNames.get(name)?.key;
  return key === undefined ? value : Object.entries(value).map(([label, Value]) => ({ [key]: label, Value }));
}
