// Shows that a patch changes exactly what it names, wherever the lines have moved to, and is refused where they are gone.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { applyPatch } from "./patch.ts";

const patch = `What the bug is.

--- a/a.ts
+++ b/a.ts
@@ -2,3 +2,3 @@
 two
-three
+drei
 four
`;

function folderWith(content: string): string {
  const folder = mkdtempSync(join(tmpdir(), "varve-patch-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "a.ts"), content);
  return folder;
}

test("a patch is applied where its lines stand", () => {
  const folder = folderWith("one\ntwo\nthree\nfour\nfive\n");
  applyPatch(folder, patch);
  expect(readFileSync(join(folder, "a.ts"), "utf8")).toBe("one\ntwo\ndrei\nfour\nfive\n");
});

test("a patch is applied where its lines have moved to", () => {
  const folder = folderWith("zero\nzero\nzero\none\ntwo\nthree\nfour\n");
  applyPatch(folder, patch);
  expect(readFileSync(join(folder, "a.ts"), "utf8")).toBe("zero\nzero\nzero\none\ntwo\ndrei\nfour\n");
});

test("a patch whose lines are gone is refused", () => {
  expect(() => applyPatch(folderWith("one\ntwo\nother\nfour\n"), patch)).toThrow("a.ts: the hunk at line 2 fits nowhere any more");
});

test("a patch that changes no file is refused", () => {
  expect(() => applyPatch(folderWith(""), "words alone\n")).toThrow("the patch changes no file");
});
