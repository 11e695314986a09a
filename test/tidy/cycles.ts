// Finds files that import each other, directly or through other files.

import { posix } from "node:path";
import { sourceOf } from "./source.ts";
import { type Rule, sources, type Tree } from "./tree.ts";

/** Only relative imports count: the layers rule out cycles between packages. */
export function importedBy(tree: Tree, path: string): ReadonlySet<string> {
  const specifiers = sourceOf(tree.read(path)).imports.map(({ specifier }) => specifier);
  return new Set(
    specifiers
      .filter((specifier) => specifier.startsWith("."))
      .map((specifier) => posix.join(posix.dirname(path), specifier)),
  );
}

/** The cycles that a depth-first search of a graph finds, each as "a -> b -> a". */
export function cyclesIn(nodes: Iterable<string>, targetsOf: (node: string) => Iterable<string>): string[] {
  const unvisited = new Set(nodes);
  const chain: string[] = [];
  const found: string[] = [];
  const visit = (node: string): void => {
    if (chain.includes(node)) found.push([...chain.slice(chain.indexOf(node)), node].join(" -> "));
    if (!unvisited.delete(node)) return;
    chain.push(node);
    for (const target of targetsOf(node)) visit(target);
    chain.pop();
  };
  for (const node of unvisited) visit(node);
  return found;
}

/** No file imports itself through other files. Type imports and lazy imports count too. */
export const importsHaveNoCycles: Rule = (tree) =>
  cyclesIn(sources(tree), (path) => importedBy(tree, path)).map(
    (cycle) => `${cycle}: an import cycle; move what these files share into one that imports none of them`,
  );
