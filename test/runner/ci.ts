// The tests of `.ci/run`, which installs their tools first. Prints each stage's time against its budget.

import { parseFlags } from "../support/flags.ts";
import { partsAffectedBy, partsWithin } from "./affected.ts";
import { changesOrExit } from "./changes.ts";
import { runItems, runNpmTest, tallyOf } from "./run-items.ts";
import { finish } from "./run-program.ts";
import { formatStageReport } from "./stage-report.ts";
import { ciBudgetSeconds, type Part, parts, type Stage, stages } from "./stages.ts";
import { allItems } from "./work.ts";

/** The summed budgets of the parts that fit beside the stages, in the 30 minutes of a run without arguments. */
const partSecondsMax = 1_800;
const partNames = parts.map(({ name }) => name);
const usage = `.ci/run [--base COMMIT] [--list], or .ci/run full [--list] [PART …]\nparts: ${partNames.join(", ")}`;
const { values, positionals } = parseFlags(usage, {
  allowPositionals: true,
  options: {
    base: { type: "string" },
    list: { type: "boolean", default: false },
    // `.ci/run` passes the last two: it asks which tools to install, and then says how long that took.
    tools: { type: "boolean", default: false },
    "setup-seconds": { type: "string", default: "0" },
  },
});

interface Plan {
  /** Whether `npm test` and the stages of every run are included. */
  readonly hasStages: boolean;
  readonly parts: readonly Part[];
  /** The parts with changes that do not fit into this run. */
  readonly deferred?: readonly Part[];
  readonly reason: string;
}

function planOf([mode, ...names]: readonly string[], base: string | undefined): Plan {
  if (mode === undefined) {
    const { since, paths } = changesOrExit(".ci/run", (repository) =>
      base === undefined ? repository.changesToVerify() : repository.changesSince(base),
    );
    const affected = partsAffectedBy(paths);
    const fitting = base === undefined ? partsWithin(affected, partSecondsMax) : affected;
    const deferred = affected.filter((part) => !fitting.includes(part));
    return { hasStages: true, parts: fitting, deferred, reason: `parts with changes since ${since}` };
  }
  const unknown = mode === "full" ? names.filter((name) => !partNames.includes(name)) : [mode];
  if (unknown.length > 0 || base !== undefined) {
    const problem = unknown.length > 0 ? `unknown name ${unknown.join(", ")}` : "full takes no --base";
    console.error(`.ci/run: ${problem}\nusage: ${usage}`);
    process.exit(2);
  }
  const isWhole = names.length === 0;
  return { hasStages: isWhole, parts: parts.filter(({ name }) => isWhole || names.includes(name)), reason: "parts" };
}

const plan = planOf(positionals, values.base);
if (values.tools) {
  console.log(plan.parts.flatMap(({ tool }) => tool ?? []).join(" "));
  process.exit(0);
}

const selected: readonly Stage[] = [...(plan.hasStages ? stages : []), ...plan.parts];
const items = allItems().filter(({ stage }) => selected.includes(stage));
console.log(`${plan.reason}: ${plan.parts.map(({ name }) => name).join(", ") || "none"}`);
if (values.list) {
  reportDeferred();
  for (const { stage, name } of items) console.log(`${stage.name}\t${name}`);
} else {
  const results = [...(plan.hasStages ? [await runNpmTest()] : []), ...(await runItems(items))];
  const setup = { name: "setup", seconds: Number(values["setup-seconds"]) };
  const whole = { name: "whole run", seconds: setup.seconds + performance.now() / 1000 };
  const budget = plan.parts.length === 0 ? { budgetSeconds: ciBudgetSeconds } : {};
  console.log(formatStageReport(results, [setup, { ...whole, ...budget }]));
  reportDeferred();
  finish(tallyOf(results));
}

function reportDeferred(): void {
  const names = (plan.deferred ?? []).map(({ name }) => name).join(" ");
  if (names !== "") console.log(`parts with changes that did not fit, and still need a run: .ci/run full ${names}`);
}
