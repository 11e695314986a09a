// Assigns each test file to a tier, and finds the files about a package or protocol.

import { existsSync, globSync, readFileSync } from "node:fs";
import { join, posix, sep } from "node:path";
import { getOrInsertComputed } from "../support/get-or-insert.ts";

export const tiers = ["fast", "slow", "system"] as const;
export type Tier = (typeof tiers)[number];

const root = join(import.meta.dirname, "../..");

/** Cross-package tests of the fast tier. The manual's examples are its end-to-end pass per feature. */
export const endToEnd: readonly string[] = ["test/docs/run.test.ts"];

export const slowTests: readonly string[] = readFileSync(join(import.meta.dirname, "slow-tests.txt"), "utf8")
  .split("\n")
  .filter((line) => line !== "" && !line.startsWith("#"));

/** @param path from the repository root. */
export function tierOf(path: string): Tier {
  if (/(^|\/)test\/(system|frameworks)\//.test(path)) return "system";
  if (endToEnd.includes(path)) return "fast";
  return /^test\/integration\/|\/scenarios\//.test(path) || slowTests.includes(path) ? "slow" : "fast";
}

/** Tests below `frameworks/` install frameworks and start the original brokers, so only soak asks for them. */
export function testFiles(): readonly string[] {
  const exclude = ["**/node_modules/**", ...(process.env.VARVE_TEST_PEERS === "1" ? [] : ["**/test/frameworks/**"])];
  const paths = globSync(["packages/**/test/**/*.test.ts", "test/**/*.test.ts"], { cwd: root, exclude });
  return paths.map((path) => path.replaceAll(sep, "/")).sort();
}

/**
 * The files of any tier that have `name` as a word of their path, or that import the test code of the
 * package with that name.
 */
export function filesAbout(name: string): readonly string[] {
  const files = testFiles();
  const packages = new Set(files.flatMap((path) => /^(packages\/.+?)\/test\//.exec(path)?.[1] ?? []));
  const directory = [...packages].find((path) => path.endsWith(`/${name}`));
  const word = new RegExp(`(^|[/-])${RegExp.escape(name)}([/.-]|$)`);
  const isInPackage = (path: string) => directory !== undefined && path.startsWith(`${directory}/test/`);
  return files.filter((path) => word.test(path) || importsOf(path).some(isInPackage));
}

/** Whether the test file or program at `path` is one of `files`, or imports one through test code alone. */
export function usesTestCode(path: string, files: ReadonlySet<string>): boolean {
  const reached = new Set([path]);
  for (const file of reached) {
    if (files.has(file)) return true;
    for (const imported of importsOf(file)) if (/(^|\/)test\//.test(imported)) reached.add(imported);
  }
  return false;
}

const knownImports = new Map<string, readonly string[]>();

/** The files that `path` imports by a relative path, from the repository root. A deleted file imports none. */
function importsOf(path: string): readonly string[] {
  return getOrInsertComputed(knownImports, path, () => {
    const text = existsSync(join(root, path)) ? readFileSync(join(root, path), "utf8") : "";
    return [...text.matchAll(/ from "(\.[^"]+)";$/gm)].map((match) => posix.join(posix.dirname(path), match[1]!));
  });
}
