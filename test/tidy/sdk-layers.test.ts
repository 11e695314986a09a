// Imports between the SDK's directories run one way.

import { expect, test } from "vitest";
import { sdkDirectoriesHaveNoCycles, sdkImportsPointDown } from "./sdk-layers.ts";
import { planted, repository, type Tree } from "./tree.ts";

function sdkWith(files: Record<string, string>): Tree {
  return planted(
    Object.fromEntries(Object.entries(files).map(([path, code]) => [`packages/client/src/${path}`, code])),
  );
}

test("the SDK has no upward import and no cycle between directories", () => {
  const tree = repository();
  expect(sdkImportsPointDown(tree)).toEqual([]);
  expect(sdkDirectoriesHaveNoCycles(tree)).toEqual([]);
});

test.each(['import type { A } from "../jobs/a.ts";', 'await import("../state/a.ts");', 'export * from "../index.ts";'])(
  "the log client may not say %s",
  (code) => {
    expect(sdkImportsPointDown(sdkWith({ "log/a.ts": code }))).toEqual([expect.stringContaining("a higher layer")]);
  },
);

test("a new top-level directory must be given a layer", () => {
  expect(sdkImportsPointDown(sdkWith({ "misc/a.ts": "" }))).toEqual([expect.stringContaining("is in no layer")]);
});

test.each([
  ["siblings", { "log/a/x.ts": 'import "../b/y.ts";', "log/b/x.ts": 'import "../a/y.ts";' }, "log/a -> log/b -> log/a"],
  [
    "parent and child",
    { "log/x.ts": 'import "./a/y.ts";', "log/a/x.ts": 'import "../y.ts";' },
    "log/a -> log -> log/a",
  ],
  [
    "subtrees",
    { "log/a/deep/x.ts": 'import "../../b/y.ts";', "log/b/x.ts": 'import "../a/y.ts";' },
    "log/a -> log/b -> log/a",
  ],
])("a cycle between %s is reported, although no files import each other", (_, files, cycle) => {
  expect(sdkDirectoriesHaveNoCycles(sdkWith(files)).map((line) => line.split(":")[0])).toEqual([cycle]);
});
