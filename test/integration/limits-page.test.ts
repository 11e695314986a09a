// docs/reference/limits.md matches the constants in the code. Run with `-u` to regenerate it.

import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { stateLimits } from "@varve/runtime";
import { expect, test } from "vitest";

test("docs/reference/limits.md matches the constants and settings", async () => {
  const page = execFileSync(process.execPath, [join(import.meta.dirname, "../../scripts/limits-page/main.ts")], {
    encoding: "utf8",
  });
  await expect(page).toMatchFileSnapshot("../../docs/reference/limits.md");
});

test("each row of the limits page names the limits that warn of it, or why it has none", () => {
  const read = (path: string) => readFileSync(join(import.meta.dirname, path), "utf8");
  const sections = read("../../docs/reference/limits.md")
    .split("\n## ")
    .filter((section) => !section.startsWith("Limits that warn"));
  const rows = sections.flatMap((section) =>
    Array.from(section.matchAll(/^\| (?!Limit \|)(.+?) \|/gm), ([, row]) => `${section.split("\n")[0]}: ${row}`),
  );
  const silent = sections.flatMap((section) => section.match(/^\| .+ \| +\|$/gm) ?? []);
  expect(silent, "each row must say what a caller gets beyond the limit").toEqual([]);
  const classified = [...read("limit-rows.txt").matchAll(/^([\w -]+) \| (.+)/gm)];
  expect(
    classified.map(([, , row]) => row),
    "limit-rows.txt must list the page's rows",
  ).toEqual(rows);
  const names = new Set(classified.flatMap(([, kinds]) => kinds!.split(" ")));
  expect([...names].sort()).toEqual([...Object.keys(stateLimits), "transient"].sort());
});
