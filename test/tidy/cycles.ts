// Finds files that import each other, directly or through other files.

import { posix } from "node:path";
import { sourceOf } from "./source.ts";
import { type Rule, sources, type Tree } from "./tree.ts";

/** Only relative imports count: the layers rule out cycles between packages. */
function importedBy(tree: Tree, path: string): ReadonlySet<string> {
  const specifiers = sourceOf(tree.read(path)).imports.map(({ specifier }) => specifier);
  return new Set(
    specifiers
      .filter((specifier) => specifier.startsWith("."))
      .map((specifier) => posix.join(posix.dirname(path), specifier)),
  );
}

/** Type imports and lazy imports count too. */
export const importsHaveNoCycles: Rule = (tree) => {
  const unvisited = new Set(sources(tree));
  const chain: string[] = [];
  const found: string[] = [];
  const visit = (path: string): void => {
    if (chain.includes(path)) {
      const cycle = [...chain.slice(chain.indexOf(path)), path].join(" -> ");
      found.push(`${cycle}: an import cycle; move what these files share into one that imports none of them`);
    }
    if (!unvisited.delete(path)) return;
    chain.push(path);
    for (const target of importedBy(tree, path)) visit(target);
    chain.pop();
  };
  for (const path of unvisited) visit(path);
  return found;
};
