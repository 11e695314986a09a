// Extracts the commands and config files of docs/migrating-from-kafka.md, so that the tests run what the guide shows.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { formatProperties, type Properties } from "../../peers/kafka/jvm.ts";

const guide = readFileSync(join(import.meta.dirname, "../../../docs/migrating-from-kafka.md"), "utf8");

/** The code block that starts with `# name`. */
function guideBlock(name: string): string {
  const block = guide.split("```").find((text) => text.startsWith(`properties\n# ${name}\n`));
  if (block === undefined) throw new Error(`the migration guide has no ${name}`);
  return block.slice(block.indexOf("#"));
}

export function guideProperties(name: string): Properties {
  return Object.fromEntries(
    Array.from(guideBlock(name).matchAll(/^([^#=\n]+)=(.*)$/gm), ([, key, value]) => [key, value]),
  );
}

/** Writes the code block, followed by `overrides`, and returns the file's path. */
export function writeGuideConfig(directory: string, name: string, overrides: Properties): string {
  const path = join(directory, `${crypto.randomUUID()}-${name}`);
  writeFileSync(path, guideBlock(name) + formatProperties(overrides));
  return path;
}

/** The arguments of the first line that starts with `varve ${command}`. */
export function guideCommand(command: string): string[] {
  const line = guide.split("\n").find((text) => text.startsWith(`varve ${command} `));
  if (line === undefined) throw new Error(`the migration guide does not run varve ${command}`);
  return line.replaceAll("'", "").split(" ").slice(1);
}
