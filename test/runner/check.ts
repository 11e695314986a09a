// `npm run check`: runs `npm test`, and then the slow tests and seeds of the packages that have changed.

import { parseFlags } from "../support/flags.ts";
import { itemsAffectedBy, packagesOf, partsAffectedBy } from "./affected.ts";
import { changesOrExit } from "./changes.ts";
import { runItems, runNpmTest, tallyOf } from "./run-items.ts";
import { finish } from "./run-program.ts";

const { values } = parseFlags("npm run check -- [--base COMMIT] [--list]", {
  options: { base: { type: "string" }, list: { type: "boolean", default: false } },
});

const { since, paths } = changesOrExit("npm run check", (repository) =>
  values.base === undefined ? repository.changesSinceMain() : repository.changesSince(values.base),
);
const items = itemsAffectedBy(paths);
const parts = partsAffectedBy(paths).map(({ name }) => name);

console.log(`files changed since ${since}: ${paths.length}; packages: ${packagesOf(paths).join(", ") || "none"}`);
if (paths.length === 0) console.log("to check commits that are already on that branch, add -- --base COMMIT");
if (parts.length > 0) console.log(`CI will also run: .ci/run full ${parts.join(" ")}`);

if (values.list) {
  for (const { stage, name } of items) console.log(`${stage.name}\t${name}`);
} else {
  const fast = await runNpmTest();
  const isBroken = fast.tally.failed > 0;
  if (isBroken) console.log("npm test failed, so the slow tests and seeds were not run");
  finish(tallyOf([fast, ...(isBroken ? [] : await runItems(items))]));
}
