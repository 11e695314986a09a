// Finds the workspace's packages. Plain JavaScript, because the launcher and an install from git
// run it on the machine's own Node.

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** Sorted paths from `root`: `packages/NAME`, or `packages/GROUP/NAME`. */
export function packageDirectories(root) {
  const isPackage = (directory) => existsSync(join(root, directory, "package.json"));
  const children = (directory) =>
    readdirSync(join(root, directory), { withFileTypes: true })
      .filter((entry) => entry.isDirectory())
      .map(({ name }) => `${directory}/${name}`);
  return children("packages")
    .flatMap((directory) => (isPackage(directory) ? [directory] : children(directory).filter(isPackage)))
    .sort();
}

/** Each package's `directory` and `exports`, by its name. */
export function packagesByName(root) {
  return new Map(
    packageDirectories(root).map((directory) => {
      const { name, exports } = JSON.parse(readFileSync(join(root, directory, "package.json"), "utf8"));
      return [name, { directory, exports }];
    }),
  );
}
