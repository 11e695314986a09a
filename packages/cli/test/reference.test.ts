// The reference pages match the tables in the code. Run with `-u` to regenerate them.

import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { type ErrorCode, errorTable, type Property, printValue, queueConfigTable, serverConfigTable, topicConfigTable } from "@varve/model";
import { expect, test } from "vitest";
import { exitCodes, exitOf } from "../src/process/exit-codes.ts";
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
  return [`| ${heading} | value | default | description |`, "|---|---|---|---|", ...rows].join("\n");
}

test("docs/cli.md matches the command tree", async () => {
  await expect(referencePage()).toMatchFileSnapshot(page("cli.md"));
});

test("docs/settings.md lists the server, topic and queue settings", async () => {
  const sections = [
    "# Settings",
    "Generated from the tables in `packages/model/src/config`. [Operations](operations.md) explains how to set them.",
    "## Server",
    settingsTable("setting", serverConfigTable),
    "## Topic",
    settingsTable("setting", topicConfigTable),
    "## Queue",
    "Each queue has its own. `varve queue config` shows and changes them.",
    settingsTable("setting", queueConfigTable),
  ];
  await expect(`${sections.join("\n\n")}\n`).toMatchFileSnapshot(page("settings.md"));
});

test("docs/operations.md holds the server's exit codes", () => {
  expect(readFileSync(page("operations.md"), "utf8")).toContain(serverExitTable());
});

test("docs/errors.md lists the error table", async () => {
  const rows = Object.entries(errorTable)
    .sort(([, one], [, other]) => one.code - other.code)
    .map(([name, { code, retriable, about }]) => {
      return `| ${code} | \`${name}\` | ${retriable ? "yes" : "no"} | ${exitCodes[exitOf(name as ErrorCode)].code} | ${about} |`;
    });
  const sections = [
    "# Errors",
    "Varve uses Kafka's error names and numbers. This page is generated from `packages/model/src/error-table.ts`; `varve errors NAME` prints one entry.",
    "The SDK throws a `ClusterError` whose `code` is the name. Match on that, since messages may change. After a retriable error, the same request may succeed later. The exit column is the CLI's usual [exit code](cli.md#exit-codes).",
    ["| number | name | retriable | exit | meaning |", "|---|---|---|---|---|", ...rows].join("\n"),
  ];
  await expect(`${sections.join("\n\n")}\n`).toMatchFileSnapshot(page("errors.md"));
});
