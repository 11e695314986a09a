// The line with which the installed command starts on an old runtime.

import { readFileSync } from "node:fs";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";

const script = readFileSync(new URL("../../scripts/packaging/node-version.cjs", import.meta.url), "utf8");

/** Runs the check on a runtime without node:sqlite. @returns what it printed, and "exit" if it ended the process. */
function check(command: string, versions: object): string {
  const lines: string[] = [];
  const exit = () => {
    throw new Error("exit");
  };
  try {
    runInNewContext(script, {
      process: { versions, argv: ["node", "varve", command], exit },
      console: { error: (line: string) => lines.push(line) },
      require: () => ({ isBuiltin: () => false }),
    });
  } catch (error) {
    lines.push((error as Error).message);
  }
  return lines.join("\n");
}

test.for([
  ["topic", { node: "20.19.0" }, /^$/],
  ["topic", { node: "21.7.0" }, /^varve: needs Node 20\.19.*\nexit$/],
  ["server", { node: "22.12.0" }, /^.*lacks HTTP\/2 security fixes.*$/],
  ["server", { node: "22.23.0" }, /^$/],
  ["server", { node: "26.3.0", bun: "1.4.4" }, /^$/],
  ["topic", { node: "24.3.0", bun: "1.3.0" }, /^$/],
  ["server", { node: "24.3.0", bun: "1.3.0" }, /^varve: needs Node or Bun 1\.4\+, and this is Bun 1\.3\.0\nexit$/],
  ["up", { node: "22.14.0", deno: "2.3.0" }, /^varve: servers are untested on Deno 2\.3\.0.*$/],
  ["topic", { node: "20.11.1", deno: "1.46.0" }, /^varve: needs Node or Deno 2\.9\+.*\nexit$/],
] as const)("varve %s on %j", ([command, versions, output]) => {
  expect(check(command, versions)).toMatch(output);
});
