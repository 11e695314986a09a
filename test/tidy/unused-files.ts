// Finds production files that no entry point imports.

import { posix } from "node:path";
import { sourceOf } from "./source.ts";
import { isSource, packageOf, partOf, type Rule, type Tree } from "./tree.ts";

/** Entry points in addition to each package's `exports`. */
const mains = ["packages/cli/src/main.ts", "packages/server/src/main.ts"];

function entriesOf(tree: Tree, directory: string): readonly string[] {
  const manifest = JSON.parse(tree.read(`${directory}/package.json`)) as { exports?: Record<string, unknown> };
  return Object.values(manifest.exports ?? {}).flatMap((entry) =>
    typeof entry === "string" && entry.endsWith(".ts") ? [posix.join(directory, entry)] : [],
  );
}

/** The files referenced by imports or other relative paths, such as `new URL("./worker.ts", …)`. */
function referencedBy(tree: Tree, path: string): readonly string[] {
  const { tokens } = sourceOf(tree.read(path));
  return tokens
    .filter((token) => token.kind === "text" && /^\.{1,2}\/.*\.(tsx?|mjs)$/.test(token.text))
    .map((token) => posix.join(posix.dirname(path), token.text))
    .filter((target) => tree.has(target));
}

/** Imports from tests do not count. */
export const everyFileIsReached: Rule = (tree) => {
  const directories = tree.paths
    .filter((path) => /^packages\/.+\/package\.json$/.test(path))
    .map((path) => packageOf(path)!);
  const waiting = [...directories.flatMap((directory) => entriesOf(tree, directory)), ...mains].filter((path) =>
    tree.has(path),
  );
  const reached = new Set(waiting);
  for (let path = waiting.pop(); path !== undefined; path = waiting.pop()) {
    for (const target of referencedBy(tree, path)) {
      if (reached.has(target)) continue;
      reached.add(target);
      waiting.push(target);
    }
  }
  const isCandidate = (path: string) => partOf(path) === "src" && isSource(path) && !path.endsWith(".d.ts");
  return tree.paths
    .filter((path) => isCandidate(path) && !reached.has(path))
    .map((path) => `${path}: no entry point reaches it; import it, move it to the tests that need it, or delete it`);
};
