// The tests of `.ci/run`, which installs their tools first. Prints each stage's time against its budget.

import { parseFlags } from "../support/flags.ts";
import { partsAffectedBy, partsWithin } from "./affected.ts";
import { changesOrExit } from "./changes.ts";
import { parts } from "./parts.ts";
import { PassRecord } from "./pass-record.ts";
import { cores, runItems, runNpmTest, tallyOf } from "./run-items.ts";
import { finish } from "./run-program.ts";
import type { Part, Stage } from "./stage.ts";
import { formatStageReport } from "./stage-report.ts";
import { ciBudgetSeconds, fastStage, stages } from "./stages.ts";
import { allItems, expectedSeconds } from "./work.ts";

const partNames = parts.map(({ name }) => name);
const usage = `.ci/run [--base COMMIT] [--list], or .ci/run full [--missing] [--list] [PART …]\nparts: ${partNames.join(", ")}`;
const { values, positionals } = parseFlags(usage, {
  allowPositionals: true,
  options: {
    base: { type: "string" },
    list: { type: "boolean", default: false },
    missing: { type: "boolean", default: false },
    // `.ci/run` passes the last two: it asks which tools to install, and then says how long that took.
    tools: { type: "boolean", default: false },
    "setup-seconds": { type: "string", default: "0" },
  },
});

interface Plan {
  /** Whether `npm test` and the stages of every run are included. */
  readonly hasStages: boolean;
  readonly parts: readonly Part[];
  /** The parts with changes that run after the stages, as far as the budget lasts. */
  readonly optional?: readonly Part[];
  readonly reason: string;
}

function planOf([mode, ...names]: readonly string[], base: string | undefined): Plan {
  if (mode === undefined) {
    const { since, paths } = changesOrExit(".ci/run", (repository) =>
      base === undefined ? repository.changesToVerify() : repository.changesSince(base),
    );
    const affected = partsAffectedBy(paths);
    const chosen = base === undefined ? { parts: [], optional: affected } : { parts: affected };
    return { hasStages: true, ...chosen, reason: `parts with changes since ${since}` };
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
const record = new PassRecord(process.env.VARVE_TEST_PASSED ?? "node_modules/.cache/varve-test/passed", ".");
const isDue = ({ name }: Stage) => !values.missing || !record.hasPassed(name);
const required = plan.parts.filter(isDue);
const optional = (plan.optional ?? []).filter(isDue);
if (values.tools) {
  console.log(required.flatMap(({ tools = [] }) => tools).join(" "));
  process.exit(0);
}

const items = allItems();
const itemsOf = (some: readonly Stage[]) => items.filter(({ stage }) => some.includes(stage));
const namesOf = (some: readonly Stage[]) => some.map(({ name }) => name);
const runStages = (some: readonly Stage[]) => runItems(itemsOf(some), ({ name }, tally) => record.update(name, tally));
const setup = { name: "setup", seconds: Number(values["setup-seconds"]) };
const elapsedSeconds = () => setup.seconds + performance.now() / 1000;
const selected = [...(plan.hasStages ? [fastStage, ...stages].filter(isDue) : []), ...required];

console.log(`${plan.reason}: ${namesOf([...required, ...optional]).join(", ") || "none"}`);
if (optional.length > 0) console.log("these parts run only if the stages leave time for them");
if (values.list) for (const { stage, name } of itemsOf(selected)) console.log(`${stage.name}\t${name}`);
else await runPlan();

async function runPlan(): Promise<void> {
  const results = selected.includes(fastStage) ? [await runNpmTest()] : [];
  if (results.length > 0) record.update(fastStage.name, tallyOf(results));
  results.push(...(await runStages(selected.filter((stage) => stage !== fastStage))));

  let waiting = optional;
  for (let next = partsThatFit(waiting); next.length > 0; next = partsThatFit(waiting)) {
    results.push(...(await runStages(next)));
    waiting = waiting.filter((part) => !next.includes(part));
  }

  const budget = required.length === 0 ? { budgetSeconds: ciBudgetSeconds } : {};
  console.log(formatStageReport(results, [setup, { name: "whole run", seconds: elapsedSeconds(), ...budget }]));
  if (waiting.length > 0)
    console.log(
      `parts with changes that did not fit, and still need a run: .ci/run full ${namesOf(waiting).join(" ")}`,
    );
  finish(tallyOf(results));
}

/** A part with tools of its own never fits, since `.ci/run` would have to install them before the time left is known. */
function partsThatFit(candidates: readonly Part[]): readonly Part[] {
  const ready = candidates.filter(({ tools }) => tools === undefined);
  return partsWithin(ready, ciBudgetSeconds - elapsedSeconds(), (part) => expectedSeconds(itemsOf([part]), cores));
}
