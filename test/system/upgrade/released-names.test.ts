// Every export, command, flag, setting, call, route and metric that the last release's manual shows still exists.

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { extractRelease, hasRelease, lastRelease, root } from "./release.ts";
import { surfaceOf } from "./surface.ts";

const { version, commit } = lastRelease;
const kinds = ["export", "command", "flag", "setting", "rpc", "metric", "route"];

/** The words of the release's manual, without the pages that describe its source. */
function wordsOfManual(): Set<string> {
  const pages = ["README.md", "docs/*.md", "packages/*/README.md", ":!docs/internals", ":!docs/decisions"];
  const options = { cwd: root, encoding: "utf8", maxBuffer: 2 ** 26 } as const;
  return new Set(execFileSync("git", ["grep", "-h", "", commit, "--", ...pages], options).match(/\w+/g));
}

test(`every documented name of ${version} still exists`, { timeout: 240_000 }, async ({ skip }) => {
  skip(!hasRelease(commit), `commit ${commit} is not in this clone; run git fetch --unshallow`);
  const tree = mkdtempSync(join(tmpdir(), "varve-names-"));
  onTestFinished(() => rmSync(tree, { recursive: true, force: true }));
  const current = await surfaceOf(root, join(tree, "current-data"));
  await extractRelease(tree, commit);
  const released = await surfaceOf(tree, join(tree, "data"));
  expect(new Set([...released].map((name) => name.split(" ")[0]))).toEqual(new Set(kinds));

  // The reference lists every name of the other kinds, and the release's own programs make every call.
  const words = wordsOfManual();
  const isDocumented = (name: string) =>
    !name.startsWith("export ") ||
    name
      .split(" ")[2]!
      .split("#")
      .every((word) => words.has(word));
  // 0.5.0 makes this call between nodes only below feature level 6.
  const isUnused = (name: string) => name.endsWith(".AppendDeadLetters");
  // A removed export is judged by its own name, since its members have common ones, such as `constructor`.
  const isOfRemovedExport = (name: string) => name.includes("#") && !current.has(name.split("#")[0]!);
  const removed = [...released.difference(current)].filter((name) => !isUnused(name) && !isOfRemovedExport(name));
  expect(removed.filter(isDocumented)).toEqual([]);
});
