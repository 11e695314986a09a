// Splits Biome's checks into those of single files, and those that analyse the whole project.

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import type { Program } from "./run-program.ts";

const biome = "node_modules/@biomejs/biome/bin/biome";
const projectRules = ["nursery/noFloatingPromises", "nursery/noMisusedPromises", "suspicious/noImportCycles"];
const configDirectory = "node_modules/.cache/varve-test/biome";

export const projectStyleCheck: Program = {
  name: "promises and cycles",
  group: "style",
  args: [biome, "lint", ...projectRules.map((rule) => `--only=${rule}`), "."],
};

/** Uses a copy of biome.json without the project's rules. With `--skip`, Biome would still scan the project for them. */
export function fileStyleCheck(): Program {
  const config = JSON.parse(readFileSync("biome.json", "utf8"));
  for (const [group, rule] of projectRules.map((name) => name.split("/"))) delete config.linter.rules[group!][rule!];
  mkdirSync(configDirectory, { recursive: true });
  writeFileSync(`${configDirectory}/biome.json`, JSON.stringify(config));
  return { name: "style", args: [biome, "check", `--config-path=${configDirectory}`, "."] };
}
