// The two sides of the oracle: the last release and the checkout. A program's `@varve/*` imports resolve to the
// packages of the side that it runs on.

import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import type { startCluster } from "@varve/testing";
import { afterAll, beforeAll } from "vitest";
import { createDirectory } from "../../../docs/programs.ts";
import { extractRelease, hasRelease, lastRelease, packagesIn, root } from "../release.ts";

export interface Side {
  /** The root of its source. */
  readonly tree: string;
  /** Where its programs go. They find third-party libraries in the checkout. */
  readonly directory: string;
  /** Loads its test cluster into this process. */
  loadTesting(): Promise<{ readonly startCluster: typeof startCluster }>;
}

/** Node's flags for every program of the oracle. */
export const nodeFlags: readonly string[] = ["--import", new URL("./no-host-lookups.ts", import.meta.url).href];

/** Returns the release's side and the checkout's. They are set up before the file's tests, and removed after them. */
export function useSides(): readonly [release: Side, checkout: Side] {
  const [tree, programs] = [mkdtempSync(join(tmpdir(), "varve-oracle-")), createDirectory()];
  const sides = [sideOf(tree, join(programs, "release")), sideOf(root, join(programs, "checkout"))] as const;
  beforeAll(async () => {
    if (!hasRelease(lastRelease.commit)) return;
    await extractRelease(tree, lastRelease.commit);
    for (const side of sides) {
      for (const [name, path] of packagesIn(side.tree)) {
        const link = join(side.directory, "node_modules", name);
        mkdirSync(dirname(link), { recursive: true });
        symlinkSync(path, link);
      }
    }
  }, 120_000);
  afterAll(() => {
    for (const path of [tree, programs]) rmSync(path, { recursive: true, force: true });
  });
  return sides;
}

function sideOf(tree: string, directory: string): Side {
  const entry = () => join(packagesIn(tree).get("@varve/testing")!, "src/index.ts");
  return { tree, directory, loadTesting: () => import(pathToFileURL(entry()).href) };
}
