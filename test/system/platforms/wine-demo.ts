// Runs `npm start` under Wine: npm, cmd.exe, the launcher, the bundler and the demo are all Windows processes.
// Only pnpm's install is replaced, because Wine 8 cannot create the links that it needs.
// Usage: node test/system/platforms/wine-demo.ts

import assert from "node:assert/strict";
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, relative } from "node:path";
import { packagesByName } from "../../../scripts/workspace.mjs";
import { Project, root } from "../published/project.ts";
import { npmPackage } from "./downloads.ts";
import { type Runtime, runScript } from "./runtime.ts";
import { installWine, windowsPath } from "./wine.ts";

/** The npm that comes with Wine's Node 22. */
const npmVersion = "10.9.4";
const sources = ["package.json", "tsconfig.json", "exec.cmd", "scripts", "examples", "packages", "proto"];

const manifestIn = (directory: string) => JSON.parse(readFileSync(join(directory, "package.json"), "utf8"));

/** Installs the libraries for Windows, without links. */
async function installLibraries(clone: Project, wine: Runtime): Promise<void> {
  clone.write("package.json", JSON.stringify({ dependencies: manifestIn(root).dependencies }));
  await clone.install("--ignore-scripts", "--no-bin-links", ...wine.npmFlags);
  // The demo's input is the files in pnpm's store.
  const store = new Project(clone.path("node_modules/.pnpm"));
  for (const name of readdirSync(clone.path("node_modules"))) {
    const library = clone.path(`node_modules/${name}`);
    if (existsSync(join(library, "package.json")))
      await store.run("cp", "--archive", "--link", library, `${name}@${manifestIn(library).version}`);
  }
}

/** Replaces each of pnpm's workspace links by a package that re-exports the sources. */
function forwardWorkspacePackages(clone: Project): void {
  for (const [name, { directory, exports = {} }] of packagesByName(root)) {
    const forwarder = new Project(clone.path(`node_modules/${name}`));
    const forwarded: Record<string, string> = {};
    for (const [index, [subpath, target]] of Object.entries(exports).entries()) {
      const source = relative(forwarder.directory, clone.path(join(directory, target)));
      if (target.endsWith(".json")) forwarded[subpath] = target;
      else {
        forwarded[subpath] = `./${index}.js`;
        forwarder.write(`${index}.js`, `export * from "${source}";\n`);
      }
    }
    forwarder.write("package.json", JSON.stringify({ ...manifestIn(join(root, directory)), exports: forwarded }));
  }
}

async function runDemo(scratch: string, wine: Runtime): Promise<string> {
  const clone = new Project(join(scratch, "a clone"));
  await installLibraries(clone, wine);
  const filter = (path: string) => !["node_modules", "test"].includes(basename(path));
  for (const name of sources) cpSync(join(root, name), clone.path(name), { recursive: true, filter });
  forwardWorkspacePackages(clone);
  const tools = new Project(join(scratch, "tools"));
  tools.write("npx.cmd", "@exit /b 0\r\n");
  const node = wine.command.find((word) => word.endsWith("node.exe"))!;
  const npm = join(await npmPackage("npm", npmVersion), "bin/npm-cli.js");
  // The variables of an enclosing npm script hold Linux paths.
  const npmVariables = Object.keys(process.env).filter((name) => /^npm_/i.test(name));
  return runScript(wine, [windowsPath(npm), "start", "--no-update-notifier"], {
    cwd: clone.directory,
    timeoutMs: 20 * 60_000,
    env: {
      ...Object.fromEntries(npmVariables.map((name) => [name, undefined])),
      WINEPATH: [tools.directory, dirname(node)].map(windowsPath).join(";"),
    },
  });
}

const scratch = mkdtempSync(join(tmpdir(), "varve-wine-demo-"));
let wine: Runtime | undefined;
try {
  wine = await installWine(scratch);
  const output = await runDemo(scratch, wine);
  process.stdout.write(output);
  // The exit code passes through two layers of cmd.exe, so the last step's report is checked too.
  assert.match(output, /then started counter B\n.+\n+ {2}stopped; everything is synced/);
  assert.doesNotMatch(output, /MISMATCH|starts will be slower|exited with/);
} finally {
  await wine?.close?.();
  rmSync(scratch, { recursive: true, force: true, maxRetries: 10 });
}
