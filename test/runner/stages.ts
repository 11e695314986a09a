// The stages of a test run: which files and programs each holds, and how long it may take.

import { packageDirectories } from "../../scripts/workspace.mjs";
import { parts } from "./parts.ts";
import { vitestProgram } from "./run-program.ts";
import { firstSeeds } from "./seeds.ts";
import { brokerSeed, coverageSeeds, type Stage } from "./stage.ts";
import { fileStyleCheck, projectStyleCheck } from "./style-checks.ts";
import { tierOf } from "./tiers.ts";
import { typeChecks } from "./type-checks.ts";

/** The wall-clock limit of `.ci/run` without arguments. It leaves 2 of CI's 30 minutes free. */
export const ciBudgetSeconds = 28 * 60;

/** What `npm test` runs. One program holds all of its test files. */
export const fastStage: Stage = {
  name: "fast",
  tier: "fast",
  load: "real-time",
  budgetSeconds: 180,
  programs: [
    vitestProgram("unit", { VARVE_TEST_TIER: "fast" }),
    ...typeChecks(packageDirectories(".")),
    // A traced seed runs once. `more-seeds` also repeats it, to check its determinism.
    { name: "sim broker", args: [...brokerSeed, "--trace"] },
  ],
};

/** What every `.ci/run` runs after `npm test`. */
export const stages: readonly Stage[] = [
  {
    name: "lint",
    tier: "slow",
    load: "simulated",
    budgetSeconds: 140,
    files: /^test\/tidy\//,
    programs: [...typeChecks(["scripts", "bench"]), fileStyleCheck(), projectStyleCheck],
  },
  { name: "scenarios", tier: "slow", load: "simulated", budgetSeconds: 330, files: /^test\/sim\/scenarios\// },
  { name: "packages", tier: "slow", load: "real-time", budgetSeconds: 1620, files: /^packages\// },
  { name: "integration", tier: "slow", load: "real-time", budgetSeconds: 840, files: /^test\// },
  {
    name: "seeds",
    tier: "system",
    load: "simulated",
    budgetSeconds: 240,
    samples: firstSeeds,
    programs: [{ name: "sim coverage", args: [coverageSeeds] }],
  },
  {
    name: "crashes",
    tier: "system",
    load: "simulated",
    budgetSeconds: 120,
    files: /^packages\/storage\//,
  },
  {
    name: "kills",
    tier: "system",
    load: "processes",
    budgetSeconds: 100,
    files: /^test\/system\/kills\//,
  },
  {
    name: "upgrade",
    tier: "system",
    load: "processes",
    budgetSeconds: 160,
    files: /^test\/system\/upgrade\//,
  },
  {
    name: "install",
    tier: "system",
    load: "processes",
    budgetSeconds: 120,
    programs: [{ name: "installed tarballs", args: ["test/system/published/tarballs.ts"] }],
  },
  {
    name: "browser",
    tier: "system",
    load: "processes",
    budgetSeconds: 50,
    files: /^packages\/gateways\/console\//,
  },
  {
    name: "clients",
    tier: "system",
    load: "processes",
    budgetSeconds: 400,
    files: /^packages\/gateways\/|^test\/system\/(kafka-clients|gateways)\//,
  },
  {
    name: "processes",
    tier: "system",
    load: "processes",
    budgetSeconds: 60,
    files: /./,
  },
];

/** The stage of a test file: the part that matches it, or else the first stage that does. */
export function stageOf(path: string): Stage {
  const tier = tierOf(path);
  return [...parts, ...stages].find((stage) => stage.tier === tier && stage.files?.test(path)) ?? fastStage;
}
