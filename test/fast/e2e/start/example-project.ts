// Writes documented code into a directory in which it finds the packages, and type-checks it.

import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { onTestFinished } from "vitest";

const root = join(import.meta.dirname, "../../../..");

/** @returns the directory, which is removed when the test ends. */
export function writeProject(files: Readonly<Record<string, string>>): string {
  const cache = join(root, "test/.cache");
  mkdirSync(cache, { recursive: true });
  const directory = mkdtempSync(join(cache, "start-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  return directory;
}

/** @returns the compiler's output and exit code. */
export function typeCheck(directory: string): { output: string; status: number | null } {
  const settings = {
    extends: "../../../tsconfig.json",
    compilerOptions: { isolatedDeclarations: false },
    include: [".", "../../../../packages/base/model/src/ambient.d.ts"],
  };
  writeFileSync(join(directory, "tsconfig.json"), JSON.stringify(settings));
  const tsc = join(root, "node_modules/typescript/bin/tsc");
  const { stdout, stderr, status } = spawnSync(process.execPath, [tsc, "-p", directory], { encoding: "utf8" });
  return { output: stdout + stderr, status };
}
