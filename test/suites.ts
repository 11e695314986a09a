// The programs of the fast and system test tiers, in the order that main.ts runs them.

import { existsSync, readdirSync } from "node:fs";
import { type Program, vitestProgram } from "./run-program.ts";
import { whyNoEngine } from "./system/compose-engine.ts";

export interface Suite {
  readonly name: string;
  /** `npm test` runs "fast"; CI runs "system" after it. */
  readonly tier: "fast" | "system";
  readonly concurrency: number;
  readonly programs: readonly Program[];
}

const biome = ["node_modules/@biomejs/biome/bin/biome", "check", "--config-path=test", "."];

export const suites: readonly Suite[] = [
  { name: "types", tier: "fast", concurrency: 2, programs: typeChecks() },
  { name: "style", tier: "fast", concurrency: 1, programs: [{ name: "style", args: biome }] },
  { name: "unit", tier: "fast", concurrency: 1, programs: [vitestProgram("unit", { VARVE_TEST_TIER: "fast" })] },
  { name: "processes", tier: "system", concurrency: 1, programs: [vitestProgram("processes", { VARVE_TEST_TIER: "system" })] },
  {
    name: "whole",
    tier: "system",
    concurrency: 2,
    programs: [
      { name: "compose", args: ["test/system/compose.ts"], isShown: true, skipReason: whyNoEngine },
      { name: "published packages", args: ["test/published/main.ts"], isShown: true },
      { name: "sim clusters", args: ["test/sim/main.ts", "--cluster", "--seeds", "20", "--jobs", "1"] },
      { name: "sim kafka", args: ["test/sim/main.ts", "--cluster", "--kafka", "--seeds", "3", "--jobs", "1"] },
      { name: "sim secure", args: ["test/sim/main.ts", "--cluster", "--secure", "--seeds", "2", "--jobs", "1"] },
      { name: "sim delivery", args: ["test/sim/main.ts", "--cluster", "--delivery", "--seeds", "10", "--jobs", "1"] },
      { name: "kafka fuzz", args: ["test/kafka/fuzz/main.ts", "--frames", "20000"] },
      { name: "sim seeds", args: ["test/sim/main.ts", "--seeds", "20", "--jobs", "1"] },
    ],
  },
];

/** Source only: tests are checked by running them. */
function typeChecks(): readonly Program[] {
  const packages = readdirSync("packages").map((name) => `packages/${name}`);
  return [...packages.sort(), "scripts", "bench"]
    .filter((directory) => existsSync(`${directory}/tsconfig.json`))
    .map((directory) => ({ name: `types ${directory}`, args: ["node_modules/typescript/bin/tsc", "-p", directory] }));
}
