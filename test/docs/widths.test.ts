// Code examples fit the site's column, which wraps or scrolls longer lines.

import { expect, test } from "vitest";
import { readPage } from "../support/examples.ts";
import { pages } from "./programs.ts";

/** The characters that a code block shows between the sidebar and the outline, in a window of 1,366 pixels. */
const columns = 83;

/** Code that a reader follows or copies. Output, data and diagrams cannot always be broken. */
const codeBlock = /^```(?:ts|js|java|python|sh|console)\n(.*?)^```$/gms;

function longLinesOf(page: string): string[] {
  const lines = [...readPage(page).matchAll(codeBlock)].flatMap(([, code]) => code!.split("\n"));
  return lines.filter((line) => line.length > columns).map((line) => `${page}: ${line}`);
}

test(`no line of a code example in the manual has more than ${columns} characters`, () => {
  const checked = pages.filter((page) => !page.startsWith("packages/"));
  expect(checked.length).toBeGreaterThan(100);
  expect(checked.flatMap(longLinesOf)).toEqual([]);
});
