// Imports between the directories of each package's source run one way.

import { expect, test } from "vitest";
import { directoryImportsRunOneWay, knownCycles } from "./directories.ts";
import { planted, repository } from "./tree.ts";

function problemsOf(name, files, allowed = {}) {
  const paths = Object.entries(files).map(([path, code]) => [`packages/${name}/src/${path}`, code]);
  return directoryImportsRunOneWay(planted(Object.fromEntries(paths)), allowed);
}

const siblings = { "a/x.ts": 'import "../b/y.ts";', "b/x.ts": 'import type { Y } from "../a/y.ts";' };

test("no package has a cycle between directories, other than the known ones", () => {
  expect(directoryImportsRunOneWay(repository(), knownCycles)).toEqual([]);
});

test.each([
  ["siblings", siblings, "src: a/ -> b/ -> a/"],
  ["subtrees", { "a/deep/x.ts": 'import "../../b/y.ts";', "b/x.ts": 'import "../a/y.ts";' }, "src: a/ -> b/ -> a/"],
  ["nested directories", { "q/a/x.ts": 'import "../b/y.ts";', "q/b/x.ts": 'import "../a/y.ts";' }, "src/q: a/ -> b/"],
  ["a file and a directory", { "x.ts": 'import "./a/y.ts";', "a/x.ts": 'import "../x.ts";' }, "a/ -> x.ts -> a/"],
])("a cycle between %s is reported, although no files import each other", (_, files, cycle) => {
  expect(problemsOf("broker", files)).toEqual([expect.stringContaining(cycle)]);
});

test("a directory may lie between two files of its parent, except in the SDK", () => {
  const files = { "log/x.ts": 'import "./a/y.ts";', "log/a/x.ts": 'import "../y.ts";' };
  expect(problemsOf("broker", files)).toEqual([]);
  expect(problemsOf("client", files)).toEqual([expect.stringContaining("a/ -> ./ -> a/")]);
});

test("a known cycle may not grow, and its row must shrink with it", () => {
  const allowing = (count) => problemsOf("broker", siblings, { "packages/broker/src": count });
  expect(allowing(2)).toEqual([]);
  expect(allowing(1)).toEqual([expect.stringContaining("is a cycle")]);
  expect(allowing(3)).toEqual([expect.stringContaining("lower its row")]);
});

test.each(['import type { A } from "../jobs/a.ts";', 'await import("../state/a.ts");'])(
  "the SDK's log client may not say %s",
  (code) => {
    expect(problemsOf("client", { "log/a.ts": code })).toEqual([expect.stringContaining("a higher layer")]);
  },
);

test("a new directory beside fixed layers must be given one", () => {
  const files = { "misc/a.ts": 'import "../wire/b.ts";' };
  expect(problemsOf("gateways/pubsub", files)).toEqual([expect.stringContaining("misc/ is in no layer")]);
});
