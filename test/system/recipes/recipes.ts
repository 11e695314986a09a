// Runs the pages of docs/recipes, and a traced application. NestJS and pg are installed here, so that a
// clone does not need them.

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { rolldown } from "rolldown";
import { examplesOf } from "../../support/examples.ts";
import { Project, root } from "../published/project.ts";
import { withPostgres } from "./postgres.ts";

const libraries = [
  "@nestjs/common@12.7.2",
  "@nestjs/core@12.7.0",
  "reflect-metadata@0.2.2",
  "rxjs@7.8.2",
  "pg@8.23.1",
  "@types/pg@8.23.1",
  "@types/node@24",
  "@opentelemetry/sdk-trace-node@2.12.2",
  "zod@4.6.7",
];

/** Each example names its file in its first line. */
function writePage(project: Project, page: string): void {
  for (const text of examplesOf(`docs/recipes/${page}.md`)) project.write(/^\/\/ (\S+)\n/.exec(text)![1]!, text);
}

async function runTest(project: Project, file: string, variables: Readonly<Record<string, string>>): Promise<void> {
  const assignments = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
  const report = await project.run("env", ...assignments, "node", "--test", "--test-reporter=tap", file);
  assert.match(report, /^# pass 1$/m);
}

/** Installs the packed SDK, and compiles the NestJS and outbox recipes with the options that Nest needs. */
export async function buildRecipes(project: Project, clientTarball: string): Promise<void> {
  project.write("package.json", JSON.stringify({ type: "module" }));
  await project.install(clientTarball, ...libraries);
  cpSync(join(import.meta.dirname, "app"), project.directory, { recursive: true });
  for (const page of ["nestjs", "outbox"]) writePage(project, page);
  const decorators = { experimentalDecorators: true, emitDecoratorMetadata: true };
  const output = { target: "es2023", module: "nodenext", outDir: "dist" };
  const compilerOptions = { ...decorators, ...output, strict: true, skipLibCheck: true, types: ["node"] };
  project.write("tsconfig.json", JSON.stringify({ compilerOptions, include: ["*.ts"] }));
  await project.run("node", join(root, "node_modules/typescript/bin/tsc"));
}

export function checkNestRecipe(project: Project, bootstrap: string): Promise<void> {
  return runTest(project, "nestjs.test.js", { VARVE_BOOTSTRAP: bootstrap });
}

export function checkOutboxRecipe(project: Project, bootstrap: string): Promise<void> {
  return withPostgres((url) => runTest(project, "outbox.test.js", { VARVE_BOOTSTRAP: bootstrap, DATABASE_URL: url }));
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
    writePage(project, "testcontainers");
    await runTest(project, "mail.test.ts", { VARVE_IMAGE: image });
  } finally {
    rmSync(project.directory, { recursive: true });
  }
}
