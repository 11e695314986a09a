// Checks that every planted bug applies unambiguously, has a description and changes only product code.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { patchedFiles } from "./patch.ts";
import { patchNames } from "./run.ts";

for (const name of patchNames()) {
  try {
    const patch = readFileSync(join(import.meta.dirname, name), "utf8");
    assert.match(patch, /^[A-Z].{20,}\.\n/, "the first line must describe the bug");
    for (const path of patchedFiles(join(import.meta.dirname, "../../.."), patch).keys())
      assert.match(path, /^packages\/[a-z/-]+\/src\//);
  } catch (error) {
    console.error(`${name}: ${(error as Error).message}`);
    process.exitCode = 1;
  }
}
