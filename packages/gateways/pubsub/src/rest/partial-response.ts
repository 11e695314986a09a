// Google's `fields` parameter, which selects parts of a response: `a,b/c`, `b.c`, `b(c,d)` and `*`.

import { invalidArgument } from "../errors.ts";
import { isObject } from "./json-mapping.ts";

type Path = readonly string[];

const selectionLengthMax = 512;

/**
 * Parses the `fields` parameter of a partial response.
 * @returns the selected paths, in camel case.
 * @throws {StatusError} INVALID_ARGUMENT
 */
export function parseSelection(text: string): Path[] {
  const invalid = () =>
    invalidArgument(`fields must be like a,b/c,d(e,f), in at most ${selectionLengthMax} characters`);
  if (text.length > selectionLengthMax) throw invalid();
  const paths: Path[] = [];
  const parents: Path[] = [[]];
  for (const item of text.replaceAll(" ", "").split(/,|(?<=\()/)) {
    const [, names, end = ""] = /^([\w*-]+(?:[./][\w*-]+)*)(\(|\)*)$/.exec(item) ?? [];
    if (names === undefined || (end !== "(" && end.length >= parents.length)) throw invalid();
    const path = [...parents.at(-1)!, ...names.split(/[./]/).map(camelCase)];
    if (end === "(") parents.push(path);
    else {
      paths.push(path);
      parents.length -= end.length;
    }
  }
  if (parents.length > 1) throw invalid();
  return paths;
}

/**
 * Keeps only the selected paths of a response. A path applies to each element of a list, and one that the response
 * lacks selects nothing.
 */
export function select(json: unknown, paths: readonly Path[]): unknown {
  if (paths.some(({ length }) => length === 0)) return json;
  if (Array.isArray(json)) return json.map((item) => select(item, paths) ?? {});
  if (!isObject(json)) return undefined;
  const members = Object.entries(json).flatMap(([key, value]) => {
    const name = camelCase(key);
    const rest = paths.filter(([first]) => first === name || first === "*").map((path) => path.slice(1));
    return rest.length === 0 ? [] : [[key, select(value, rest)]];
  });
  return Object.fromEntries(members);
}

function camelCase(name: string): string {
  return name.replace(/_([a-z])/g, (_, next: string) => next.toUpperCase());
}
