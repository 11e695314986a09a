// A read-only view of the repository for the rules, with an in-memory version for testing them.

import { readdirSync, readFileSync } from "node:fs";
import { join, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";

export interface Tree {
  /** Sorted file paths from the repository root, with `/` separators. */
  readonly paths: readonly string[];
  /** The text of a file. @throws when the tree has no such file. */
  read(path: string): string;
  has(path: string): boolean;
}

/** Returns one line per violation, naming the file and the fix. */
export type Rule = (tree: Tree) => readonly string[];

/** Generated directories; mirrors .gitignore. */
const ignoredNames = new Set([".git", "node_modules", ".cache", ".data"]);

const root: string = fileURLToPath(new URL("../..", import.meta.url));

function filesBelow(directory: string): readonly string[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    if (ignoredNames.has(entry.name)) return [];
    const path = join(directory, entry.name);
    return entry.isDirectory() ? filesBelow(path) : [relative(root, path).split(sep).join("/")];
  });
}

function isIgnored(path: string): boolean {
  return path.startsWith("bench/results/local/") || (path.endsWith(".log") && !path.includes("/fixtures/"));
}

/** This clone's files, read lazily and cached. */
export function repository(): Tree {
  const paths = filesBelow(root)
    .filter((path) => !isIgnored(path))
    .sort();
  const texts = new Map<string, string>();
  return {
    paths,
    has: (path) => paths.includes(path),
    read(path) {
      const text = texts.get(path) ?? readFileSync(join(root, path), "utf8");
      texts.set(path, text);
      return text;
    },
  };
}

/** A tree that exists only in memory. */
export function planted(files: Readonly<Record<string, string>>): Tree {
  const texts = new Map(Object.entries(files));
  return {
    paths: [...texts.keys()].sort(),
    has: (path) => texts.has(path),
    read(path) {
      const text = texts.get(path);
      if (text === undefined) throw new Error(`the planted tree has no ${path}`);
      return text;
    },
  };
}

export function isFixture(path: string): boolean {
  return path.includes("/fixtures/");
}

export function isSource(path: string): boolean {
  return /\.(tsx?|mjs)$/.test(path) && !isFixture(path);
}

/** The source files, fixtures aside. */
export function sources(tree: Tree): readonly string[] {
  return tree.paths.filter(isSource);
}

/** The package directory that contains the path: `packages/storage/log`, `test` or `bench`, for example. */
export function packageOf(path: string): string | undefined {
  return /^(packages\/[^/]+(?:\/(?!src\/|test\/)[^/]+)?|test|bench)\//.exec(path)?.[1];
}

export type Part = "src" | "test" | "other";

/** Whether a path is production code of its package, its tests, or neither. */
export function partOf(path: string): Part {
  const directory = packageOf(path);
  if (directory === undefined) return "other";
  if (!directory.startsWith("packages/") || path.startsWith(`${directory}/test/`)) return "test";
  return path.startsWith(`${directory}/src/`) ? "src" : "other";
}
