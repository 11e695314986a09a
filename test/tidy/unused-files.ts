// Finds production files that no entry point imports.

import { posix } from "node:path";
import { sourceOf } from "./source.ts";
import { isSource, packageOf, partOf, type Rule, type Tree } from "./tree.ts";

/** Started by a person or by the launcher; together with every package's `exports` the roots of what is reached. */
const mains = ["packages/cli/src/main.ts", "packages/server/src/main.ts"];

function entriesOf(tree: Tree, folder: string): readonly string[] {
  const manifest = JSON.parse(tree.read(`${folder}/package.json`)) as { exports?: Record<string, unknown> };
  return Object.values(manifest.exports ?? {}).flatMap((entry) =>
    typeof entry === "string" && entry.endsWith(".ts") ? [posix.join(folder, entry)] : [],
  );
}

/** The files of the tree that a file names: by import, or by a relative path in a string (`new URL("./worker.ts", …)`). */
function namedBy(tree: Tree, path: string): readonly string[] {
  const { tokens } = sourceOf(tree.read(path));
  return tokens
    .filter((token) => token.kind === "text" && /^\.{1,2}\/.*\.ts$/.test(token.text))
    .map((token) => posix.join(posix.dirname(path), token.text))
    .filter((target) => tree.has(target));
}

/** No production file is left that no entry point reaches; what only a test needs belongs to the tests. */
export const everyFileIsReached: Rule = (tree) => {
  const folders = tree.paths.filter((path) => /^packages\/[^/]+\/package\.json$/.test(path)).map((path) => packageOf(path)!);
  const waiting = [...folders.flatMap((folder) => entriesOf(tree, folder)), ...mains].filter((path) => tree.has(path));
  const reached = new Set(waiting);
  for (let path = waiting.pop(); path !== undefined; path = waiting.pop()) {
    for (const target of namedBy(tree, path)) {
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
