// Relative links in Markdown files resolve.

import { expect, test } from "vitest";
import { linksResolve } from "./links.ts";
import { planted, repository } from "./tree.ts";

test("every link inside the repository leads somewhere", () => {
  expect(linksResolve(repository())).toEqual([]);
});

test("links to missing files and headings are reported; code, directories, URLs and valid headings are not", () => {
  const page = [
    "# A page, really",
    "[here](#a-page-really) [there](sub/b.md#second--part) [folder](../proto) [web](https://example.org/x) `[code](nowhere.md)`",
    "```",
    "[fenced](nowhere.md)",
    "```",
    "[gone](gone.md), [no heading](sub/b.md#third) and ![picture](p.svg)",
    "[reference]: lost.md",
  ];
  const tree = planted({
    "docs/a.md": page.join("\n"),
    "docs/sub/b.md": "## Second & part\n",
    "proto/varve/v1/data.proto": "",
  });
  expect(linksResolve(tree)).toEqual([
    'docs/a.md:6: "gone.md" is broken: there is no docs/gone.md',
    'docs/a.md:6: "sub/b.md#third" is broken: docs/sub/b.md has no heading for #third',
    'docs/a.md:6: "p.svg" is broken: there is no docs/p.svg',
    'docs/a.md:7: "lost.md" is broken: there is no docs/lost.md',
  ]);
});
