// The reference pages match the tables in the code. Run with `-u` to regenerate them.

import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { type Property, printValue, serverConfigTable, topicConfigTable } from "@varve/model";
import { expect, test } from "vitest";
import { referencePage, serverExitTable } from "./reference.ts";

const page = (name: string) => fileURLToPath(new URL(`../../../docs/${name}`, import.meta.url));

function settingsTable(heading: string, table: Readonly<Record<string, Property>>): string {
  const rows = Object.entries(table).map(([key, property]) => {
    const preset = printValue(property.default);
    const bounds =
      "min" in property ? `${property.min} to ${property.max}` : "choices" in property ? (property.choices ?? []).join(", ") : "";
    const type = property.type === "ms" ? "duration" : property.type === "bytes" ? "size" : property.type;
    return `| \`${key}\` | ${type}${bounds === "" ? "" : `: ${bounds}`} | ${preset === "" ? "" : `\`${preset}\``} | ${property.about} |`;
  });
  return [`| ${heading} | value | default | |`, "|---|---|---|---|", ...rows].join("\n");
}

test("docs/cli.md is the command tree as a page", async () => {
  await expect(referencePage()).toMatchFileSnapshot(page("cli.md"));
});

test("docs/settings.md lists the server and topic settings", async () => {
  const sections = [
    "# Settings",
    "Generated from the tables in `packages/model/src/config`. [Operations](operations.md) explains how to set them.",
    "## Server",
    settingsTable("setting", serverConfigTable),
    "## Topic",
    settingsTable("setting", topicConfigTable),
  ];
  await expect(`${sections.join("\n\n")}\n`).toMatchFileSnapshot(page("settings.md"));
});

test("docs/operations.md holds the server's exit codes", () => {
  expect(readFileSync(page("operations.md"), "utf8")).toContain(serverExitTable());
});
