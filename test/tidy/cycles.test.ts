// No file imports itself through other files.

import { expect, test } from "vitest";
import { importsHaveNoCycles } from "./cycles.ts";
import { planted, repository } from "./tree.ts";

test("the repository has no import cycles", () => {
  expect(importsHaveNoCycles(repository())).toEqual([]);
});

test.each([
  'import { a } from "../a.ts";',
  'import type { A } from "../a.ts";',
  'export * from "../a.ts";',
  'await import("../a.ts");',
  'type A = import("../a.ts").A;',
])("a cycle closed by %s is reported once, with its files in order", (code) => {
  const tree = planted({
    "src/_entry.ts": 'import "./a.ts"; import "./b.ts";',
    "src/a.ts": 'import "./b.ts";',
    "src/b.ts": 'import "./deep/c.ts";',
    "src/deep/c.ts": code,
  });
  expect(importsHaveNoCycles(tree).map((line) => line.split(":")[0])).toEqual([
    "src/a.ts -> src/b.ts -> src/deep/c.ts -> src/a.ts",
  ]);
});

test("two import paths to one file are not a cycle", () => {
  const tree = planted({
    "a.ts": 'import "./b.ts"; import "./c.ts";',
    "b.ts": 'import "./c.ts";',
    "c.ts": 'import "node:fs";',
  });
  expect(importsHaveNoCycles(tree)).toEqual([]);
});
