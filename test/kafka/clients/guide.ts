// Extracts the config files of docs/migrating-from-kafka.md, so that the tests run what the guide shows.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { formatProperties, type Properties } from "../../../scripts/kafka/jvm.ts";

const guide = readFileSync(join(import.meta.dirname, "../../../docs/migrating-from-kafka.md"), "utf8");

/** Writes the code block that starts with `# name`, followed by `overrides`, and returns the file's path. */
export function writeGuideConfig(directory: string, name: string, overrides: Properties): string {
  const block = guide.split("```").find((text) => text.startsWith(`properties\n# ${name}\n`));
  if (block === undefined) throw new Error(`the migration guide has no ${name}`);
  const path = join(directory, `${crypto.randomUUID()}-${name}`);
  writeFileSync(path, block.slice(block.indexOf("#")) + formatProperties(overrides));
  return path;
}
