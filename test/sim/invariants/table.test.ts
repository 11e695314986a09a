// Checks the invariant table against the repository.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { type Invariant, invariantTable } from "./table.ts";

const root = join(import.meta.dirname, "../../..");
const rows = Object.entries<Invariant>(invariantTable);

test("every file and planted bug in the table exists", () => {
  const files = rows.flatMap(([, { checkedBy, provenBy }]) => [
    ...checkedBy,
    ...provenBy.map((bug) => `test/sim/bugs/${bug}.patch`),
  ]);
  expect(files.filter((file) => !existsSync(join(root, file)))).toEqual([]);
});

test("every invariant is checked", () => {
  expect(rows.filter(([, { checkedBy }]) => checkedBy.length === 0).map(([id]) => id)).toEqual([]);
  const unproven = rows.filter(([, { provenBy }]) => provenBy.length === 0);
  console.log(
    `invariants that no planted bug has broken yet:\n${unproven.map(([id, { statement }]) => `  ${id}: ${statement}`).join("\n")}`,
  );
});
