// Extracts the TypeScript examples from the documentation, so that tests can run them.

import { readFileSync } from "node:fs";
import { join } from "node:path";

const root = join(import.meta.dirname, "../..");

/** @param page a path from the repository root. */
export function readPage(page: string): string {
  return readFileSync(join(root, page), "utf8");
}

export interface Block {
  readonly text: string;
  /** The name in a first line such as `// main.ts`. */
  readonly file: string | undefined;
  /** The block follows `<!-- compile only: REASON -->`. */
  readonly isCompileOnly: boolean;
}

export function blocksOf(markdown: string): readonly Block[] {
  const matches = markdown.matchAll(/^(<!-- compile only: [^\n]+ -->\n+)?```ts\n(.*?)^```$/gms);
  return [...matches].map(([, marker, text]) => ({
    text: text!,
    file: /^\/\/ (\S+\.ts)\n/.exec(text!)?.[1],
    isCompileOnly: marker !== undefined,
  }));
}

/** @throws if the page has no example. */
export function examplesOf(page: string): readonly string[] {
  const blocks = blocksOf(readPage(page));
  if (blocks.length === 0) throw new Error(`${page} has no example`);
  return blocks.map(({ text }) => text);
}

/** Pages whose examples start their own cluster. */
export const selfContainedPages: readonly string[] = [
  "docs/testing.md",
  "packages/tools/testing/README.md",
  "docs/replay.md",
  "packages/replay/README.md",
];

/** Pages whose first example needs a broker at `exampleAddress`. */
export const clientPages: readonly string[] = ["README.md", "packages/client/README.md"];
export const exampleAddress = "127.0.0.1:7070";
/** The expected output of that example. */
export const exampleOutput: RegExp = /^on disk: partition [0-2], offset 0\nc42 9\n$/;
