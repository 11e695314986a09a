// Installs the packed tarballs into a project on the oldest supported Node, and uses the command and the libraries
// there. main.ts has every other route and Node version.

import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { checkCommand } from "./command.ts";
import { installNode, Project, pack, toolchains } from "./project.ts";

const directory = mkdtempSync(join(tmpdir(), "varve-tarballs-"));
try {
  const app = new Project(join(directory, "app"), await installNode(directory, toolchains[0]));
  await app.install(...(await pack(app)));
  await checkCommand(app, "node_modules/.bin/varve");
  cpSync(join(import.meta.dirname, "app"), app.directory, { recursive: true });
  await app.run("node", "plain.mjs");
} finally {
  rmSync(directory, { recursive: true, force: true });
}
