// The reference pages show the SDK's defaults and bounds.

import {
  groupBounds,
  pipelineBounds,
  retryBounds,
  runBounds,
  transactionBounds,
  workBounds,
} from "@varve/client/tooling";
import { expect, test } from "vitest";
import { readPage } from "../support/examples.ts";

test.each([
  { page: "docs/reference/groups.md", tables: [groupBounds, runBounds, retryBounds] },
  { page: "docs/reference/workers.md", tables: [workBounds] },
  { page: "docs/reference/transactions.md", tables: [transactionBounds, pipelineBounds] },
])("$page has the default and range of every option", ({ page, tables }) => {
  for (const [name, row] of tables.flatMap((table) => Object.entries(table)))
    expect(readPage(page)).toContain(`| \`${name}\` | ${row.default} | ${row.min} – ${row.max} |`);
});
