// Installs Varve outside the checkout by every route in docs/install.md, and uses it there on each
// supported Node and npm. Third-party packages come from npm's registry or cache; ours never do.

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { checkPackage, createPackageFromTarballData } from "@arethetypeswrong/core";
import { publint } from "publint";
import { formatMessage } from "publint/utils";
import { readPage } from "../../support/examples.ts";
import { checkTracing, installTraced } from "../recipes/recipes.ts";
import { checkCommand, checkLibraryDependencies, checkSecurity, snapshotRepository, withCluster } from "./command.ts";
import { checkBundles, checkExamples, checkIntegrations, checkNodeApis, checkSdkSize } from "./libraries.ts";
import { installNode, Project, pack, toolchains } from "./project.ts";

const tools = ["jest@30.5.2", "kafkajs@2.2.4", "zod@4.7.4", "esbuild@0.28.2", "@types/node@20.19"];
const socketIo = ["socket.io@4.8.4", "socket.io-client@4.8.4"];
const localBin = "node_modules/.bin/varve";
/** The flags of the manual's install from git, except `--global`. */
const gitFlags = /^npm install --global (.+) git\+file:/m.exec(readPage("docs/install.md"))![1]!.split(" ");

async function lint(tarball: string): Promise<void> {
  const bytes = new Uint8Array(readFileSync(tarball));
  const { messages, pkg } = await publint({ pack: { tarball: bytes.buffer }, strict: true });
  assert.deepEqual(
    messages.map((message) => formatMessage(message, pkg)),
    [],
  );
  const types = await checkPackage(createPackageFromTarballData(bytes));
  if (types.types !== false) assert.deepEqual(types.problems, []);
}

/** Reports a failure and continues, so that one run shows every broken route. */
async function step(name: string, act: () => Promise<unknown>): Promise<void> {
  const startedMs = performance.now();
  try {
    await act();
    console.log(`  ${name} (${((performance.now() - startedMs) / 1000).toFixed(1)} s)`);
  } catch (error) {
    console.log(`  FAILED: ${name}\n${(error as Error).stack}`);
    process.exitCode = 1;
  }
}

async function main(directory: string): Promise<void> {
  const nodes = Promise.all(toolchains.map((toolchain) => installNode(directory, toolchain)));
  await step("install Node 20 with npm 10, Node 22 with npm 11, and Node 24 with npm 12", () => nodes);
  const [node20, node22, node24] = await nodes;
  const project = (name: string, node = node20) => new Project(join(directory, name), node);

  const packing = pack(project("packer", node24));
  await step("pack to a relative path, npm 12", () => packing);
  const tarballs = await packing;
  await step("publint and arethetypeswrong", () => Promise.all(tarballs.map(lint)));

  const app = project("app");
  const newestApp = project("newest-app", node24);
  const gitGlobal = project("git-global");
  const gitUrl = await snapshotRepository(project("repository"));
  const routes: readonly [name: string, target: Project, args: string[]][] = [
    ["tarballs, local, npm 10", app, [...tarballs, ...tools, ...socketIo]],
    ["tarballs, global, npm 11", project("tarballs-global", node22), ["--global", ...tarballs]],
    ["tarballs, local, npm 12", newestApp, tarballs],
    ["git URL, global, npm 10", gitGlobal, ["--global", ...gitFlags, gitUrl]],
    ["git URL, local, npm 11", project("git local", node22), ["--ignore-scripts", ...gitFlags, gitUrl]],
    ["git URL, global, npm 12", project("git-newest", node24), ["--global", ...gitFlags, gitUrl]],
  ];
  for (const [name, target, args] of routes) {
    await step(name, async () => {
      await target.install(...args);
      if (target === gitGlobal) {
        // As with a read-only prefix, the compiled command lies outside the package.
        symlinkSync(project("user-cache").directory, target.path("lib/node_modules/varve/.cache"));
      }
      await checkCommand(target, args.includes("--global") ? "bin/varve" : localBin);
    });
  }

  await step("NestJS and PostgreSQL libraries, npm 10", () => checkIntegrations(app));
  await step("NestJS and PostgreSQL libraries, npm 11", async () => {
    const target = project("integrations", node22);
    await target.install(...tarballs.filter((path) => /varve-(?:client|nestjs|postgres)-[^/]*$/.test(path)));
    await checkIntegrations(target);
  });
  await step("NestJS and PostgreSQL libraries, npm 12", () => checkIntegrations(newestApp));

  await step("certificates and JWTs, Node 20", () => checkSecurity(app, localBin));
  await step("the SDK holds only its own messages", async () => checkSdkSize(app));
  await step("libraries need no X.509 or JWT library", async () => checkLibraryDependencies(app));

  cpSync(join(import.meta.dirname, "app"), app.directory, { recursive: true });
  const onNode24 = project("app", node24);
  await step("sources use only Node 20's API", () => checkNodeApis(app));
  await step("libraries, Node 20", () => app.run("node", "plain.mjs"));
  await step("libraries, Node 22", () => project("app", node22).run("node", "plain.mjs"));
  await step("Socket.IO adapter, Node 20", async () => assert.equal(await app.run("node", "socket-io.cjs"), "done\n"));
  const jest = ["node_modules/.bin/jest", "--cacheDirectory", join(directory, "jest-cache")];
  await step("Jest, Node 20", () => app.run("node", ...jest));
  await step("Jest, Node 24", () => onNode24.run("node", ...jest));
  await withCluster(onNode24, app.path(localBin), async (bootstrap) => {
    await step("bundles without node_modules, Node 20", () => checkBundles(app, project("bundles"), bootstrap));
    await step("documented examples, Node 24", () => checkExamples(onNode24, bootstrap));
    const traced = project("traced", node24);
    await installTraced(traced, tarballs.find((path) => /client[^/]*$/.test(path))!);
    await step("tracing, plain and bundled", () => checkTracing(traced, project("bundles"), bootstrap));
  });
}

const directory = mkdtempSync(join(tmpdir(), "varve-published-"));
try {
  await main(directory);
} finally {
  rmSync(directory, { recursive: true, force: true });
}
