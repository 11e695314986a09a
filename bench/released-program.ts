// Bundles an earlier release like the current sources, as the baseline of a row.

import { copyFileSync, mkdirSync, readdirSync, realpathSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { bundledSources, freshProgramOf, type Program } from "../scripts/program.mjs";
import { extractRelease, hasRelease, root } from "../test/system/upgrade/release.ts";

/**
 * Builds the `varve` command of a commit in an empty directory.
 * @throws if the clone lacks the commit.
 */
export async function releasedProgram(directory: string, commit: string): Promise<Program> {
  if (!hasRelease(commit)) throw new Error(`this clone lacks commit ${commit}; run git fetch --unshallow`);
  await extractRelease(directory, commit);
  // The build expects these files of the demo, which an extracted release lacks.
  const demo = Object.values(bundledSources).filter((path) => path !== bundledSources.varve);
  for (const source of [...demo, "examples/demo/inventory.ts"]) {
    mkdirSync(dirname(join(directory, source)), { recursive: true });
    writeFileSync(join(directory, source), "");
  }
  // warm.ts builds the tree that it lies in, so it is copied. The other scripts need this tree's dependencies.
  mkdirSync(join(directory, "scripts"));
  for (const name of readdirSync(join(root, "scripts"))) {
    const place = name === "warm.ts" ? copyFileSync : symlinkSync;
    place(join(root, "scripts", name), join(directory, "scripts", name));
  }
  return freshProgramOf(realpathSync(directory), "varve");
}
