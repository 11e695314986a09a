// Runs the examples of a page as files of a project, and a traced application.

import assert from "node:assert/strict";
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { rolldown } from "rolldown";
import { examplesOf } from "../../support/examples.ts";
import { Project, root } from "../published/project.ts";

/** Each example names its file in its first line. @param page from docs/, without its extension. */
export function writePage(project: Project, page: string, prefix = "", adapt = (text: string) => text): void {
  for (const text of examplesOf(`docs/${page}.md`)) {
    const name = prefix + /^\/\/ (\S+)\n/.exec(text)![1]!;
    mkdirSync(dirname(project.path(name)), { recursive: true });
    project.write(name, adapt(text));
  }
}

/** Runs a file of `node:test` that has one test. */
export async function runTest(
  project: Project,
  file: string,
  variables: Readonly<Record<string, string>>,
): Promise<void> {
  const assignments = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
  const report = await project.run("env", ...assignments, "node", "--test", "--test-reporter=tap", file);
  assert.match(report, /^# pass 1$/m);
}

/** Installs the packed SDK and OpenTelemetry, for `checkTracing`. */
export async function installTraced(project: Project, clientTarball: string): Promise<void> {
  project.write("package.json", JSON.stringify({ type: "module" }));
  await project.install(clientTarball, "@opentelemetry/sdk-trace-node@2.12.2");
  cpSync(join(import.meta.dirname, "app"), project.directory, { recursive: true });
}

/** Runs app/traced.cjs as it is, and as an ES bundle in `target`, which has no node_modules. */
export async function checkTracing(project: Project, target: Project, bootstrap: string): Promise<void> {
  const spans = (topic: string) => `root > send ${topic}\nsend ${topic} > process ${topic}\n`;
  assert.equal(await project.run("node", "traced.cjs", bootstrap, "traced"), spans("traced"));
  await using build = await rolldown({ cwd: project.directory, input: "traced.cjs", platform: "node" });
  await build.write({ file: target.path("traced.mjs"), codeSplitting: false });
  assert.equal(await target.run("node", "traced.mjs", bootstrap, "traced-bundle"), spans("traced-bundle"));
}

/** Uses the libraries of this directory's package, which has Testcontainers. */
export async function checkContainerRecipe(image: string): Promise<void> {
  const project = new Project(mkdtempSync(join(tmpdir(), "varve-recipe-")), join(root, "node_modules/.bin"));
  try {
    project.write("package.json", JSON.stringify({ type: "module" }));
    symlinkSync(join(root, "test/node_modules"), project.path("node_modules"));
    writePage(project, "recipes/testcontainers");
    await runTest(project, "mail.test.ts", { VARVE_IMAGE: image });
  } finally {
    rmSync(project.directory, { recursive: true });
  }
}
