// Production code decodes text and base64 through one module.

import { expect, test } from "vitest";
import { textIsConvertedInOnePlace } from "./text-conversions.ts";
import { planted, repository } from "./tree.ts";

test("the repository converts bytes and text in one module", () => {
  expect(textIsConvertedInOnePlace(repository())).toEqual([]);
});

test.each([
  ["TextDecoder", "const decoder = new TextDecoder();"],
  ["atob", "atob(text);"],
  ["btoa", "texts.map(btoa);"],
])("%s is reported in production code, but not in a test", (name, code) => {
  const tree = planted({ "packages/client/src/a.ts": code, "packages/client/test/a.ts": code });
  expect(textIsConvertedInOnePlace(tree)).toEqual([
    `packages/client/src/a.ts:1: replace ${name} with a function of packages/base/model/src/text.ts`,
  ]);
});
