// Splits a request target, and decodes query strings and form bodies.

import { SqsError } from "../errors.ts";
import { sqsFormParametersMax } from "../limits.ts";

export type Parameter = readonly [name: string, value: string];

export function splitTarget(target: string): { readonly path: string; readonly query: string } {
  const at = target.indexOf("?");
  return at < 0 ? { path: target, query: "" } : { path: target.slice(0, at), query: target.slice(at + 1) };
}

/**
 * Parses form-encoded parameters. Unlike `URLSearchParams`, it rejects a bad escape instead of changing the
 * message.
 * @throws {SqsError}
 */
export function parseForm(text: string): Parameter[] {
  const pairs = text.split("&", sqsFormParametersMax + 1);
  if (pairs.length > sqsFormParametersMax)
    throw new SqsError("MalformedQueryString", `the request has over ${sqsFormParametersMax} parameters`);
  return pairs
    .filter((pair) => pair !== "")
    .map((pair) => {
      const at = pair.indexOf("=");
      return at < 0 ? [decode(pair), ""] : [decode(pair.slice(0, at)), decode(pair.slice(at + 1))];
    });
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text.replaceAll("+", " "));
  } catch {
    throw new SqsError("MalformedQueryString", "a parameter is not percent-encoded UTF-8");
  }
}
