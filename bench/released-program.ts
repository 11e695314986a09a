// Bundles an earlier release like the current sources, as the baseline of a row.

import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { bundledSources, compileCacheIn, environmentOf, type Program } from "../scripts/program.mjs";
import { extractRelease, hasRelease } from "../test/system/upgrade/release.ts";

/**
 * Builds the `varve` command of a commit in an empty directory.
 * @throws if the clone lacks the commit.
 */
export async function releasedProgram(directory: string, commit: string): Promise<Program> {
  if (!hasRelease(commit)) throw new Error(`this clone lacks commit ${commit}; run git fetch --unshallow`);
  await extractRelease(directory, commit);
  // The bundler expects the demo's entry points, which an extracted release lacks.
  for (const source of Object.values(bundledSources).filter((path) => path !== bundledSources.varve)) {
    mkdirSync(dirname(join(directory, source)), { recursive: true });
    writeFileSync(join(directory, source), "");
  }
  const bundle = await (await import("../scripts/bundle.ts")).makeBundle(directory, "release");
  await (await import("../scripts/serve-once.ts")).serveOnce(directory, bundle);
  const environment = { ...environmentOf(directory), ...compileCacheIn(bundle) };
  return { isFresh: true, args: [join(bundle, "varve.cjs")], environment };
}
