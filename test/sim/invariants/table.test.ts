// Checks the invariant table against the repository.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { type Invariant, invariantTable } from "./table.ts";

const root = join(import.meta.dirname, "../../..");
const rows = Object.entries<Invariant>(invariantTable);

test("every file and planted bug in the table exists", () => {
  const files = rows.flatMap(([, { checkedBy, provenBy }]) => [...checkedBy, ...provenBy.map((bug) => `test/sim/bugs/${bug}.patch`)]);
  expect(files.filter((file) => !existsSync(join(root, file)))).toEqual([]);
});

test("an unchecked invariant names the feature that it waits for", () => {
  expect(rows.filter(([, { checkedBy, waitsFor }]) => (checkedBy.length === 0) !== (waitsFor !== undefined)).map(([id]) => id)).toEqual([]);
  const waiting = Map.groupBy(
    rows.filter(([, row]) => row.waitsFor !== undefined),
    ([, row]) => row.waitsFor,
  );
  for (const [what, ids] of waiting) console.log(`invariants that wait for ${what}: ${ids.map(([id]) => id).join(" ")}`);
  const unproven = rows.filter(([, { checkedBy, provenBy }]) => checkedBy.length > 0 && provenBy.length === 0);
  console.log(
    `invariants that no planted bug has broken yet:\n${unproven.map(([id, { statement }]) => `  ${id}: ${statement}`).join("\n")}`,
  );
});
