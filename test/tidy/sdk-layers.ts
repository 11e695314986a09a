// Checks that imports between the SDK's directories run one way. Type imports and lazy imports count.

import { posix } from "node:path";
import { cyclesIn, importedBy } from "./cycles.ts";
import { type Rule, sources, type Tree } from "./tree.ts";

const root = "packages/client/src/";

/**
 * The SDK's top-level directories, lowest first; "." holds the package's entry files.
 * `state` is above the facade because its public functions take a `Varve`.
 */
const layers = ["base", "connection", "log", "jobs", "facade", "state", "."];

/** The SDK's source files, each with the files that it imports, as paths below `root`. */
function sdkFiles(tree: Tree): { path: string; targets: string[] }[] {
  const inSdk = (paths: Iterable<string>) =>
    [...paths].filter((path) => path.startsWith(root)).map((path) => path.slice(root.length));
  return inSdk(sources(tree)).map((path) => ({ path, targets: inSdk(importedBy(tree, root + path)) }));
}

/** The directory of a file, shortened to its first `depth` names. */
function directoryOf(path: string, depth: number): string {
  return posix.dirname(path).split("/").slice(0, depth).join("/");
}

/** Each file of the SDK is in a layer, and imports only from that layer and lower ones. */
export const sdkImportsPointDown: Rule = (tree) => {
  const layerOf = (path: string) => layers.indexOf(directoryOf(path, 1));
  return sdkFiles(tree).flatMap(({ path, targets }) => {
    if (layerOf(path) < 0) return [`${root}${path}: is in no layer; move it into one of ${layers.join(", ")}`];
    return targets
      .filter((target) => layerOf(target) > layerOf(path))
      .map((target) => `${root}${path}: imports ${target} from a higher layer; move what both need down`);
  });
};

/** No directories of the SDK import each other, whether each is taken alone or with its subdirectories. */
export const sdkDirectoriesHaveNoCycles: Rule = (tree) => {
  const files = sdkFiles(tree);
  const depthMax = Math.max(...files.map(({ path }) => path.split("/").length - 1));
  const found = new Set<string>();
  for (let depth = 1; depth <= depthMax; depth += 1) {
    const directories = Map.groupBy(files, ({ path }) => directoryOf(path, depth));
    const importsOf = (directory: string) =>
      (directories.get(directory) ?? [])
        .flatMap(({ targets }) => targets.map((target) => directoryOf(target, depth)))
        .filter((target) => target !== directory);
    for (const cycle of cyclesIn(directories.keys(), importsOf))
      found.add(`${cycle}: a cycle between directories of ${root}; move what they share into the lowest`);
  }
  return [...found];
};
