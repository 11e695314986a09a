// Each rule on the page about a queue's message names an assertion, a test or a simulator invariant that exists.

import { posix } from "node:path";
import { expect, test } from "vitest";
import { invariantTable } from "../sim/invariants/table.ts";
import { readPage } from "../support/examples.ts";

const page = readPage("docs/internals/queue-message.md");
const linkTargets = new Map([...page.matchAll(/^\[(.+)\]: (.+)$/gm)].map(([, label, path]) => [label, path]));

/** The entries in the last column of each table that has a column "Rule". */
const checks = page
  .split("\n\n")
  .map((block) => block.split("\n"))
  .filter(([header]) => header.includes("| Rule |"))
  .flatMap((table) => table.slice(2))
  .flatMap((row) => row.split("|").at(-2).trim().split("; "));

function exists(check: string): boolean {
  if (check.startsWith("Simulator ")) return Object.hasOwn(invariantTable, check.slice("Simulator ".length));
  const [, kind, text, label] = /^(Assertion|Test) \[(.+)\]\[(.+)\]$/.exec(check) ?? [];
  const path = linkTargets.get(label);
  if (path === undefined) return false;
  const source = readPage(posix.join("docs/internals", path));
  if (kind === "Test") return path.endsWith(".test.ts") && source.includes(text);
  return [...source.matchAll(/\binvariant\([^;]*"([^"]*)",?\s*\);/g)].some(([, message]) => message === text);
}

test("every rule of the queue engine names checks that exist", () => {
  expect(checks.length).toBeGreaterThan(40);
  expect(checks.filter((check) => !exists(check))).toEqual([]);
});

test.each(["", "Simulator Q99", "Test [no such test][delivery]", "Assertion [ready][job-index]"])(
  "the check %j counts as missing",
  (check) => expect(exists(check)).toBe(false),
);
