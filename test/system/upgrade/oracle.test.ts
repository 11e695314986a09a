// The last release as an oracle, in every CI run: the probes and the manual's main pages run on its packages and on
// the checkout's, and may differ only as oracle/differences.ts says.

import { cpSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { runProgram } from "../../docs/example-node.ts";
import { readPage } from "../../support/examples.ts";
import { differences, expectDeclaredDifferences } from "./oracle/differences.ts";
import { mainPages, releasedPages, testReleasedPages } from "./oracle/manual.ts";
import type { Observations } from "./oracle/probes/outcome.ts";
import { nodeFlags, type Side, useSides } from "./oracle/sides.ts";
import { hasRelease, lastRelease } from "./release.ts";

const sides = useSides();

async function probe({ tree, directory }: Side, signal: AbortSignal): Promise<Observations> {
  cpSync(join(import.meta.dirname, "oracle/probes"), directory, { recursive: true });
  const { lines } = await runProgram(join(directory, "main.ts"), undefined, signal, nodeFlags);
  expect(lines[0]).toBe(pathToFileURL(join(realpathSync(tree), "packages/client/src/index.ts")).href);
  return JSON.parse(lines[1]!);
}

test(`calls have the results, errors and time limits of ${lastRelease.version}`, async ({ skip, signal }) => {
  skip(!hasRelease(lastRelease.commit), `commit ${lastRelease.commit} is not in this clone; run git fetch --unshallow`);
  const [release, checkout] = await Promise.all(sides.map((side) => probe(side, signal)));
  expectDeclaredDifferences(release!, checkout!);
});

test("the changelog has each intended difference", () => {
  const [unreleased, released] = readPage("CHANGELOG.md").split(`\n## ${lastRelease.version}\n`);
  expect(released).toBeDefined();
  const text = unreleased!.replaceAll(/\s+/g, " ");
  expect(differences.map(({ changelog }) => changelog).filter((quote) => !text.includes(quote))).toEqual([]);
});

testReleasedPages(
  sides,
  releasedPages().filter((page) => mainPages.includes(page)),
);
