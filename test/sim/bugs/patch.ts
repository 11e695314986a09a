// Applies a planted bug with the `diff` package, after checking that each hunk has exactly one place to go.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { applyPatch, parsePatch, type StructuredPatchHunk } from "diff";

/** A line that contains, opens or continues a comment. */
const commentPattern = /(^|\s)\/\/|\/\*|^\s*\*/;

/** Patches the files under `root`. Writes nothing if any hunk is rejected. */
export function plantBug(root: string, patch: string): void {
  for (const [path, text] of patchedFiles(root, patch)) writeFileSync(join(root, path), text);
}

/**
 * Returns the patched text of each file, by path.
 * @throws if a hunk depends on a comment, or does not match its file exactly once.
 */
export function patchedFiles(root: string, patch: string): ReadonlyMap<string, string> {
  const texts = new Map<string, string>();
  for (const file of parsePatch(patch)) {
    if (file.newFileName === undefined || file.hunks.length === 0)
      throw new Error("the patch needs a file name and a hunk");
    const path = file.newFileName.replace(/^b\//, "");
    const source = texts.get(path) ?? readFileSync(join(root, path), "utf8");
    for (const hunk of file.hunks) checkHunk(path, source.split("\n"), hunk);
    const patched = applyPatch(source, file);
    if (patched === false) throw new Error(`${path}: the hunks overlap or are out of order`);
    texts.set(path, patched);
  }
  return texts;
}

/** Line numbers drift, and `applyPatch` takes the nearest match, so only a unique match is safe. */
function checkHunk(path: string, source: readonly string[], hunk: StructuredPatchHunk): void {
  const subject = `${path}: the hunk at line ${hunk.oldStart}`;
  const expected = hunk.lines.filter((line) => !line.startsWith("+")).map((line) => line.slice(1));
  if (expected.some((line) => commentPattern.test(line)))
    throw new Error(`${subject} depends on a comment; use only code as context`);
  const matches = source.filter((_, start) => expected.every((line, index) => source[start + index] === line)).length;
  if (matches === 0) throw new Error(`${subject} no longer matches the source`);
  if (matches > 1) throw new Error(`${subject} matches ${matches} places; add context`);
}
