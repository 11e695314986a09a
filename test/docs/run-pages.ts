// Runs the examples of the manual. Each must exit by itself with 0.

import { rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, test } from "vitest";
import { hasPostgres, PostgresServer } from "../support/processes/postgres.ts";
import { runProgram, startExampleNode, withPortsOf } from "./example-node.ts";
import { expectedOutputs } from "./expected-outputs.ts";
import { createDirectory, entryPointsOf, needsNode, runnableFilesOf, writeFiles } from "./programs.ts";

/** An example that has this expression gets a PostgreSQL server of its own. */
const databaseUrl = "process.env.DATABASE_URL";

/** Whether the page's examples use only features that have a guide of their own. */
export function isSecondaryPage(page: string): boolean {
  return /^packages\/|^docs\/(reference\/|from-|getting-started|sdk-tuning)/.test(page);
}

/** Registers a test for each page that has runnable examples. */
export function testPages(pages: readonly string[]): void {
  const directory = createDirectory();
  afterAll(() => rmSync(directory, { recursive: true }));
  for (const page of pages) testPage(page, directory);
}

function testPage(page: string, directory: string): void {
  const files = runnableFilesOf(page);
  const sources = Object.entries(files);
  if (sources.length === 0) return;

  const source = Object.values(files).join("");
  const needsPostgres = source.includes(databaseUrl);

  test.skipIf(needsPostgres && !hasPostgres)(page, async ({ expect, signal }) => {
    await using database = needsPostgres ? await PostgresServer.start() : undefined;
    await using node = needsNode(source) ? await startExampleNode(source) : undefined;
    const rewrite = (text: string) =>
      (node ? withPortsOf(node, text) : text).replaceAll(databaseUrl, JSON.stringify(database?.url));
    writeFiles(join(directory, page), Object.fromEntries(sources.map(([name, text]) => [name, rewrite(text)])));

    const expected = expectedOutputs[page] ?? {};
    const entryPoints = entryPointsOf(files);
    expect(entryPoints).toEqual(expect.arrayContaining(Object.keys(expected)));
    for (const file of entryPoints) {
      const { lines, stderr } = await runProgram(join(directory, page, file), node, signal);
      const output = expected[file];
      if (output === undefined) continue;
      expect(output.isUnordered ? lines.sort() : lines, file).toEqual(output.lines);
      if (!output.mayWarn) expect(stderr, file).toBe("");
    }
  });
}
