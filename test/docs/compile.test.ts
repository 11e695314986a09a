// Type-checks all examples of the manual in one run of the compiler.

import { spawnSync } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { compiledFilesOf, createDirectory, pages, root, spansFile, writeFiles } from "./programs.ts";

const settings = {
  extends: join(root, "tsconfig.json"),
  compilerOptions: {
    types: ["node"],
    // An example exports without annotations, and may name a value just to show it.
    isolatedDeclarations: false,
    declaration: false,
    noUnusedLocals: false,
    noUnusedParameters: false,
  },
  include: [".", join(root, "packages/base/model/src/ambient.d.ts")],
};

/** A code span may use names from the text around it. */
const undefinedNameInSpan = new RegExp(`/${spansFile}\\(.*error TS(2304|2552|18004):`);

test("every example compiles", () => {
  const directory = createDirectory();
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const page of pages) writeFiles(join(directory, page), compiledFilesOf(page));
  writeFiles(directory, { "tsconfig.json": JSON.stringify(settings) });

  const tsc = join(root, "node_modules/typescript/bin/tsc");
  const { stdout, stderr, signal } = spawnSync(process.execPath, [tsc], { cwd: directory, encoding: "utf8" });
  expect({ stderr, signal }).toEqual({ stderr: "", signal: null });
  expect(stdout.split("\n").filter((line) => line !== "" && !undefinedNameInSpan.test(line))).toEqual([]);
});
