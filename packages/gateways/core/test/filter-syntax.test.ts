// Each protocol's way of writing a subject filter.

import { protocols } from "@varve/model";
import { expect, test } from "vitest";
import { filterSyntaxes } from "../src/subjects/filter-syntax.ts";
import { matchesFilter } from "../src/subjects/subject-filter.ts";

test.each([
  ["mqtt", "a/+/#", "a/b", "b/b"],
  ["nats", "a.*.>", "a.b.c", "a.b"],
  ["nats", "a*.b>", "a*.b>", "ab.bc"],
  ["redis", "a:?:*", "a:b:c:d", "a:bb:c"],
  ["redis", "a\\*", "a*", "ab"],
  ["zeromq", "a/b", "a/bc", "a/"],
] as const)("%s: %s matches %s, but not %s", (protocol, text, matching, other) => {
  const filter = filterSyntaxes[protocol].parse(text)!;
  const matches = (subject: string) => matchesFilter(filter, subject, protocols[protocol].separator);
  expect([matches(matching), matches(other)]).toEqual([true, false]);
});

test.each(["", "a..b", "a.>.b", "a b"])("%j is not a NATS filter", (text) => {
  expect(filterSyntaxes.nats.parse(text)).toBeUndefined();
});
