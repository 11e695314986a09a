// Every export, command, flag, setting, call, route and metric of each release still exists.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import {
  extractRelease,
  hasRelease,
  level4ReleaseCommit,
  level5ReleaseCommit,
  level6ReleaseCommit,
  releaseCommit,
  root,
} from "./release.ts";
import { surfaceOf } from "./surface.ts";

const directory = mkdtempSync(join(tmpdir(), "varve-names-"));
const current = await surfaceOf(root, join(directory, "data"));
const kindsIn = (names: Set<string>) => new Set([...names].map((name) => name.split(" ")[0]));
const kinds = ["export", "command", "flag", "setting", "rpc", "metric"];

afterAll(() => rmSync(directory, { recursive: true, force: true }));

test.for([
  ["0.1.0", releaseCommit, kinds],
  ["0.2.0", level4ReleaseCommit, [...kinds, "route"]],
  ["0.3.0", level5ReleaseCommit, [...kinds, "route"]],
  ["the release at level 6", level6ReleaseCommit, [...kinds, "route"]],
] as const)("every name of %s still exists", { timeout: 120_000 }, async ([, commit, expectedKinds], { skip }) => {
  skip(!hasRelease(commit), `commit ${commit} is not in this clone; run git fetch --unshallow`);
  const tree = mkdtempSync(join(directory, "release-"));
  await extractRelease(tree, commit);
  const released = await surfaceOf(tree, join(tree, "data"));
  expect(kindsIn(released)).toEqual(new Set(expectedKinds));
  expect([...released.difference(current)]).toEqual([]);
});
