// The README, the guides and the reference stay short. Edge cases belong in docs/reference/, and
// algorithms and thresholds in docs/internals/.

import { expect, test } from "vitest";
import { readPage } from "../support/examples.ts";
import { pages } from "./programs.ts";

const internals = ["docs/architecture.md", "docs/test-suite.md"];
const guides = pages.filter((page) => /^docs\/(recipes\/)?[^/]+$/.test(page) && !internals.includes(page));
const generatedOrMeasured = /\/(cli|settings|limits|bench-.*)\.md$/;
const reference = pages.filter((page) => page.startsWith("docs/reference/") && !generatedOrMeasured.test(page));

const bytesOf = (page: string) => Buffer.byteLength(readPage(page));

test("the README has at most 6,000 bytes", () => {
  expect(bytesOf("README.md")).toBeLessThanOrEqual(6_000);
});

test("no guide has more than 12,000 bytes", () => {
  expect(guides.filter((page) => bytesOf(page) > 12_000).map((page) => `${page}: ${bytesOf(page)}`)).toEqual([]);
});

test("the guides have at most 320,000 bytes in total", () => {
  expect(guides.reduce((sum, page) => sum + bytesOf(page), 0)).toBeLessThanOrEqual(320_000);
});

test("the hand-written reference has at most 400,000 bytes in total", () => {
  expect(reference.reduce((sum, page) => sum + bytesOf(page), 0)).toBeLessThanOrEqual(400_000);
});

test("only the guide to upgrading mentions feature levels", () => {
  expect(guides.filter((page) => /feature\s+level/i.test(readPage(page)))).toEqual(["docs/upgrading.md"]);
});
