// The programs that pages for people show, as they stand there: what a reader copies has to run.

import { readFileSync } from "node:fs";
import { join } from "node:path";

const root = join(import.meta.dirname, "../..");

/** @param page path from the top of the repository. @returns its blocks of TypeScript, in their order; at least one. */
export function examplesOf(page: string): readonly string[] {
  const blocks = [...readFileSync(join(root, page), "utf8").matchAll(/^```ts\n(.*?)^```$/gms)].map((match) => match[1]!);
  if (blocks.length === 0) throw new Error(`${page} has no example`);
  return blocks;
}

/** Pages whose examples bring their own cluster. */
export const selfContainedPages: readonly string[] = [
  "docs/testing.md",
  "packages/testing/README.md",
  "docs/replay.md",
  "packages/replay/README.md",
];

/** Pages with one example, which wants a broker at `exampleAddress`. */
export const clientPages: readonly string[] = ["README.md", "packages/client/README.md"];
export const exampleAddress = "127.0.0.1:7070";
/** What that example writes. */
export const exampleOutput: RegExp = /^on disk: partition [0-2], offset 0\nc42 9\n$/;
