// Runs the programs of the last release's manual on both sides, each against a node of its own side.

import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "vitest";
import { runProgram, startExampleNode, withPortsOf } from "../../../docs/example-node.ts";
import { expectedOutputs } from "../../../docs/expected-outputs.ts";
import {
  entryPointsOf,
  type Files,
  isManualPage,
  needsNode,
  runnableFilesOf,
  writeFiles,
} from "../../../docs/programs.ts";
import { hasRelease, lastRelease, root } from "../release.ts";
import { expectDeclaredDifferences } from "./differences.ts";
import type { Observations } from "./probes/outcome.ts";
import { nodeFlags, type Side } from "./sides.ts";

/** The pages that every CI run compares. */
export const mainPages: readonly string[] = ["README.md", "docs/sdk.md", "docs/queues.md"];

const git = (...args: string[]) => execFileSync("git", args, { cwd: root, encoding: "utf8" });

/** The pages of the last release's manual. Empty if this clone lacks that release. */
export function releasedPages(): readonly string[] {
  if (!hasRelease(lastRelease.commit)) return [];
  return git("ls-tree", "-r", "--name-only", lastRelease.commit).split("\n").filter(isManualPage);
}

/** Registers a test for each of these pages that has a program. */
export function testReleasedPages(sides: readonly [Side, Side], pages: readonly string[]): void {
  for (const page of pages) {
    const files = runnableFilesOf(page, git("show", `${lastRelease.commit}:${page}`));
    if (Object.keys(files).length === 0) continue;
    test(`${page} of ${lastRelease.version} prints the same on the checkout`, async ({ signal }) => {
      const [release, checkout] = await Promise.all(sides.map((side) => observe(side, page, files, signal)));
      expectDeclaredDifferences(release!, checkout!);
    });
  }
}

/** @throws unless each of the page's programs exits by itself with 0. */
async function observe(side: Side, page: string, files: Files, signal: AbortSignal): Promise<Observations> {
  const source = Object.values(files).join("");
  await using node = needsNode(source) ? await startExampleNode(source, await side.loadTesting()) : undefined;
  const texts = Object.entries(files).map(([name, text]) => [name, node ? withPortsOf(node, text) : text]);
  writeFiles(join(side.directory, page), Object.fromEntries(texts));
  const observations: Observations = {};
  for (const file of entryPointsOf(files)) {
    const { lines } = await runProgram(join(side.directory, page, file), node, signal, nodeFlags);
    const stable = lines.map(withoutVaryingParts);
    observations[`${page} ${file}`] = (expectedOutputs[page]?.[file]?.isUnordered ? stable.sort() : stable).join("\n");
  }
  return observations;
}

/** Masks what differs between two runs of one release: random ids, times, and the durations that `node:test` prints. */
function withoutVaryingParts(line: string): string {
  return line
    .replaceAll(/\b[\w-]{22}:\d+:\d+:[0-9a-f]{8}\b/g, "KEY")
    .replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, "TIME")
    .replaceAll(/\([\d.]+ms\)|duration_ms:? [\d.]+/g, "DURATION");
}
