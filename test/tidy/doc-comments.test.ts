// An editor shows a doc comment alone, so each comment covers one declaration and names its subject.

import { expect, test } from "vitest";
import { isSource, partOf, planted, repository, sources, type Tree } from "./tree.ts";

/** Matches a comment that also speaks for the following fields, even if its line wraps. */
const sharedComment = /\bThis[\s*/]+and[\s*/]+the[\s*/]+next\b/g;

/** Matches a doc comment whose first word refers to something that the comment has not named. */
const missingSubject = /\/\*\*[\s*]*(?:It|Its|Of|Those|These|They|Their|Them|Both|Otherwise|Likewise)\s/g;

/** Returns `path:line` for each match of `pattern` in the files. */
function matchesIn(tree: Tree, paths: readonly string[], pattern: RegExp): string[] {
  return paths.flatMap((path) => {
    const text = tree.read(path);
    return Array.from(text.matchAll(pattern), ({ index }) => `${path}:${text.slice(0, index).split("\n").length}`);
  });
}

function sharedComments(tree: Tree): string[] {
  const paths = tree.paths.filter((path) => isSource(path) || path.startsWith("proto/"));
  return matchesIn(tree, paths, sharedComment);
}

function commentsWithoutSubject(tree: Tree): string[] {
  const paths = sources(tree).filter((path) => partOf(path) === "src" && !path.endsWith(".gen.ts"));
  return matchesIn(tree, paths, missingSubject);
}

const tree = repository();

test("no comment describes the fields that follow its own", () => {
  expect(sharedComments(tree), "give each field its own comment").toEqual([]);
});

test("the doc comments of all packages name their subjects", () => {
  expect(commentsWithoutSubject(tree), "start with what the declaration is or does").toEqual([]);
});

test.each([" ", "\n// "])("a shared comment is found with %j between its words", (gap) => {
  const text = `\n// This and${gap}the next two are optional.`;
  expect(sharedComments(planted({ "proto/a.proto": text, "test/a.ts": text }))).toEqual([
    "proto/a.proto:2",
    "test/a.ts:2",
  ]);
});

test("a missing subject is found only in the first word of a doc comment", () => {
  const path = "packages/mirror/src/a.ts";
  const text = ["/** Of the cut. */", "/** Offsets to copy. They ascend. */", "/**", " * It lasts.", " */"].join("\n");
  expect(commentsWithoutSubject(planted({ [path]: text }))).toEqual([`${path}:1`, `${path}:3`]);
});
