// Turns the examples of the manual into programs.
//
// - The ```ts blocks of a page, in order, form one program.
// - A block whose first line is `// NAME.ts` is a file of its own.
// - A block after `<!-- compile only: REASON -->` is compiled, but not run.
// - The right-hand column of a table headed `@varve/client` forms one more program.
// - A code span such as `varve.work(…)` is compiled alone. Names that it does not define have any type.

import { globSync, mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { join, sep } from "node:path";
import { type Block, blocksOf, clientPages, readPage, selfContainedPages } from "../support/examples.ts";

export const root = join(import.meta.dirname, "../..");

/** File names and their source. */
export type Files = Readonly<Record<string, string>>;

export const mainFile = "page.ts";
export const tableFile = "table.ts";
export const spansFile = "spans.ts";

/** Their libraries are not in the workspace. The system tests of the recipes install them, compile and run. */
const pagesTestedElsewhere = ["docs/nestjs.md", "docs/recipes/nextjs.md"];

const packagePages = [...clientPages, ...selfContainedPages].filter((page) => page.startsWith("packages/"));

/** @param path from the repository root. */
export function isManualPage(path: string): boolean {
  return /^(README|docs\/(?!decisions\/|formats\/).*)\.md$/.test(path) || packagePages.includes(path);
}

export const pages: readonly string[] = [
  "README.md",
  ...globSync("docs/**/*.md", { cwd: root })
    .map((path) => path.replaceAll(sep, "/"))
    .filter(isManualPage)
    .sort(),
  ...packagePages,
];

function filesOf(page: string, markdown: string, keep: (block: Block) => boolean): Files {
  if (pagesTestedElsewhere.includes(page)) return {};
  const files: Record<string, string> = {};
  for (const { file = mainFile, text } of blocksOf(markdown).filter(keep)) files[file] = (files[file] ?? "") + text;
  const table = tableProgramOf(page, markdown);
  return table === undefined ? files : { ...files, [tableFile]: table };
}

export function compiledFilesOf(page: string): Files {
  const files = filesOf(page, readPage(page), () => true);
  const calls = [...readPage(page).matchAll(/`((?:await )?varve\.[\w.]+\([^`…\n]+\))`/g)].map((match) => match[1]);
  if (calls.length === 0) return files;
  return { ...files, [spansFile]: `declare const varve: import("@varve/client").Varve;\n${calls.join(";\n")}\n` };
}

/** @param markdown the page's text, if not that of the checkout. */
export function runnableFilesOf(page: string, markdown = readPage(page)): Files {
  return filesOf(page, markdown, (block) => !block.isCompileOnly);
}

/** Whether a program connects to a node that it does not start itself. */
export function needsNode(source: string): boolean {
  return /127\.0\.0\.1|localhost|\bport: |VARVE_BOOTSTRAP|PubSub/.test(source);
}

/** The files that no other file imports. */
export function entryPointsOf(files: Files): readonly string[] {
  return Object.keys(files).filter((name) => !Object.values(files).some((text) => text.includes(`"./${name}"`)));
}

/** A table's program waits until `handle` has had `records` records, before the row that contains `before`. */
const tableWaits: Readonly<Record<string, { records: number; before: string }>> = {
  "docs/from-kafkajs.md": { records: 4, before: "varve.consume" },
};

function tableProgramOf(page: string, markdown: string): string | undefined {
  const wait = tableWaits[page];
  if (wait === undefined) return undefined;
  const rows = markdown.split("`@varve/client` |\n|---|---|\n")[1]!.split("\n\n")[0]!.split("\n");
  const calls = rows.map((row) => /\| `([^`]+)` \|$/.exec(row)![1]!);
  return `
    import { type ConsumerRecord, connect } from "@varve/client";
    const handled = Promise.withResolvers<void>();
    let count = 0;
    function handle(record: ConsumerRecord): void {
      console.log(record.text());
      if (++count === ${wait.records}) handled.resolve();
    }
    ${calls.map((call) => (call.includes(wait.before) ? `await handled.promise; ${call};` : `${call};`)).join("\n")}
  `;
}

/** Creates a directory below test/, where programs find the packages. The caller removes it. */
export function createDirectory(): string {
  const cache = join(root, "test/.cache");
  mkdirSync(cache, { recursive: true });
  return mkdtempSync(join(cache, "docs-"));
}

export function writeFiles(directory: string, files: Files): void {
  mkdirSync(directory, { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
}
