// A patch applies only where its target is unambiguous.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { plantBug } from "./patch.ts";

const removeSync = "@@ -2,1 +1,0 @@\n-sync();\n";

function plant(source: string, hunks: string): string {
  const root = mkdtempSync(join(tmpdir(), "varve-patch-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  writeFileSync(join(root, "a.ts"), source);
  plantBug(root, `Skips the fsync.\n\n--- a/a.ts\n+++ b/a.ts\n${hunks}`);
  return readFileSync(join(root, "a.ts"), "utf8");
}

test.each(["", "write();\n", "open();\nseek();\nwrite();\n"])("a hunk finds its lines after %j", (before) => {
  expect(plant(`${before}sync();\nack();\n`, removeSync)).toBe(`${before}ack();\n`);
});

test("a hunk whose lines are gone is rejected", () => {
  expect(() => plant("write();\nflush();\n", removeSync)).toThrow("a.ts: the hunk at line 2 no longer matches");
});

test("a hunk that matches twice is rejected, even if one match is at its line number", () => {
  expect(() => plant("write();\nsync();\nsync();\n", removeSync)).toThrow("matches 2 places");
});

test("an insertion without context is rejected", () => {
  expect(() => plant("write();\nsync();\n", "@@ -1,0 +2,1 @@\n+ack();\n")).toThrow("add context");
});

test.each(["// Why.", "write(); // Why.", "/** Why. */", " * Why."])(
  "a hunk may neither keep nor remove %j",
  (line) => {
    const source = `${line}\nsync();\n`;
    expect(() => plant(source, `@@ -1,2 +1,1 @@\n ${line}\n-sync();\n`)).toThrow("depends on a comment");
    expect(() => plant(source, `@@ -1,2 +1,1 @@\n-${line}\n sync();\n`)).toThrow("depends on a comment");
  },
);

test("a patch without hunks is rejected", () => {
  expect(() => plant("sync();\n", "")).toThrow("needs a file name and a hunk");
});
