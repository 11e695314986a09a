// Runs the scenarios in stories/. Each file holds commands and their expected output as readable text.
// `VARVE_WRITE_STORIES=1` rewrites the files with the current output, for a person to review.

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Story } from "./story.ts";

const directory = join(import.meta.dirname, "stories");
const ruler = "----";

/**
 * Runs a story and returns its text with the current output. A story has a heading in lines that start with "#",
 * then blocks, each with commands, a ruler and the commands' output.
 */
function told(text: string): string {
  const story = new Story();
  const blocks = text.trimEnd().split("\n\n");
  return `${blocks
    .map((block) => {
      if (block.startsWith("#")) return block;
      const lines = block.split("\n");
      const commands = lines.includes(ruler) ? lines.slice(0, lines.indexOf(ruler)) : lines;
      const said = commands.map((command) => story.run(command)).filter((outcome) => outcome !== "ok");
      return [...commands, ruler, said.join("\n") || "ok"].join("\n");
    })
    .join("\n\n")}\n`;
}

for (const name of readdirSync(directory).sort()) {
  const path = join(directory, name);
  const text = readFileSync(path, "utf8");
  test(text.split("\n")[0]!.replace(/^# /, ""), () => {
    const now = told(text);
    if (process.env.VARVE_WRITE_STORIES === "1") writeFileSync(path, now);
    else expect(now).toBe(text);
  });
}
