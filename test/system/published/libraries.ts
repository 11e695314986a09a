// Checks of the installed libraries: the documented examples, their types, and bundles.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { rolldown } from "rolldown";
import { clientPages, exampleAddress, exampleOutput, examplesOf, selfContainedPages } from "../../support/examples.ts";
import { type Project, root } from "./project.ts";

const tsc = join(root, "node_modules/typescript/bin/tsc");

/** Passes leased buffers through three packages, each of which has its own copy of the runtime. */
const replayInMemory = `
import { runReplay } from "@varve/replay";
import { startCluster } from "@varve/testing";

await using cluster = await startCluster({ brokers: 1 });
const varve = await cluster.connect();
await varve.admin.createTopic({ name: "source" });
await varve.send("source", [{ value: "x" }, { value: "y".repeat(100_000) }]);
await runReplay(varve, { topic: "source", to: { topic: "copy" } });
for await (const record of varve.consume("copy", { from: "earliest", until: "end" })) console.log(String(record.value.length));
`;

const useIntegrations = `
import assert from "node:assert/strict";
import { VarveModule } from "@varve/nestjs";
import { OnSink } from "@varve/nestjs/postgres";
import { defineOutbox } from "@varve/postgres";

assert.equal(VarveModule.forRoot({ bootstrap: "127.0.0.1:7070" }).module, VarveModule);
assert.equal(typeof OnSink("orders", { id: "totals" }), "function");
assert.match(defineOutbox({ name: "shop" }).sql, /CREATE TABLE/);
`;

/** Loads both libraries with the peers that npm installed. test/system/recipes/ runs them in applications. */
export async function checkIntegrations(project: Project): Promise<void> {
  project.write("integrations.mjs", useIntegrations);
  await project.run("node", "integrations.mjs");
}

/** Checks that the SDK's main file is under 1 MB, and lacks the tables of the messages between nodes. */
export function checkSdkSize(project: Project): void {
  const source = readFileSync(project.path("node_modules/@varve/client/dist/index.cjs"), "utf8");
  assert.ok(source.length < 1_000_000, `index.cjs has ${source.length} characters`);
  assert.ok(source.includes('"CommitOffsetsRequest"'));
  for (const name of ["RegisterBrokerRequest", "MetadataRecord"]) assert.ok(!source.includes(`"${name}"`), name);
}

/** Compiles the examples strictly and runs them. Needs a Node that runs TypeScript and `await using`. */
export async function checkExamples(project: Project, bootstrap: string): Promise<void> {
  for (const [index, example] of selfContainedPages.flatMap(examplesOf).entries()) {
    project.write(`cluster-${index}.mts`, example);
    await project.run("node", `cluster-${index}.mts`);
  }
  for (const [index, page] of clientPages.entries()) {
    const example = examplesOf(page)[0]!.replace(exampleAddress, bootstrap).replaceAll('"orders"', `"orders-${index}"`);
    project.write(`client-${index}.mts`, example);
    assert.match(await project.run("node", `client-${index}.mts`), exampleOutput);
  }
  project.write("replay-in-memory.mjs", replayInMemory);
  assert.equal(await project.run("node", "replay-in-memory.mjs"), "1\n100000\n");
  // They would use fixed ports, so they are only compiled.
  project.write("socket-io.mts", examplesOf("docs/socket-io.md")[0]!);
  project.write("state.mts", examplesOf("docs/state.md").slice(0, 3).join(""));
  const strictness = {
    strict: true,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    skipLibCheck: false,
  };
  const compilerOptions = { ...strictness, target: "es2022", module: "nodenext", types: ["node"], noEmit: true };
  project.write("tsconfig.json", JSON.stringify({ compilerOptions, include: ["*.mts"] }));
  await project.run("node", tsc);

  const withoutNodeTypes = { compilerOptions: { ...compilerOptions, types: [] }, files: ["bare.cts"] };
  const entries = ["client", "client/state", "client/tooling", "postgres", "replay", "testing"];
  project.write("bare.cts", entries.map((entry) => `import "@varve/${entry}";\n`).join(""));
  project.write("bare.json", JSON.stringify(withoutNodeTypes));
  await project.run("node", tsc, "-p", "bare.json");
}

/** Type-checks the sources against the project's @types/node, to find calls that the oldest Node lacks. */
export async function checkNodeApis(project: Project): Promise<void> {
  const compilerOptions = { types: ["node"], typeRoots: [project.path("node_modules/@types")], rootDir: root };
  const entries = [
    "cli/src/main.ts",
    "client/src/state/index.ts",
    "tools/testing/src/index.ts",
    "integrations/postgres/src/index.ts",
    "integrations/socket.io-adapter/src/index.ts",
  ];
  const files = entries.map((entry) => join(root, "packages", entry));
  project.write("sources.json", JSON.stringify({ extends: join(root, "tsconfig.json"), compilerOptions, files }));
  const output = await project.run("node", tsc, "-p", "sources.json").catch((error: Error) => error.message);
  const errors = output.split("\n").filter((line) => line.includes("error TS"));
  // These have a fallback. Their errors also show that the old types were used.
  const hasFallback = (line: string) =>
    /node\/(?:compression\.ts.*zstd|disk\.ts.*frsize|lock\.ts.*node:sqlite|unsupported\/system-calls\.ts.*node:ffi)/i.test(
      line,
    );
  assert.ok(errors.some(hasFallback), output);
  assert.deepEqual(
    errors.filter((line) => !hasFallback(line)),
    [],
  );
}

/** Bundles app/bundled.mjs into `target`, which has no node_modules, and runs it there. */
export async function checkBundles(project: Project, target: Project, bootstrap: string): Promise<void> {
  const esbuild = (name: string, ...flags: string[]) =>
    project.run(
      "node_modules/.bin/esbuild",
      "bundled.mjs",
      "--bundle",
      "--platform=node",
      `--outfile=${target.path(name)}`,
      ...flags,
    );
  await esbuild("esbuild.cjs", "--minify");
  const banner = 'import { createRequire } from "node:module"; const require = createRequire(import.meta.url);';
  await esbuild("esbuild.mjs", "--format=esm", `--banner:js=${banner}`);
  await using build = await rolldown({ cwd: project.directory, input: "bundled.mjs", platform: "node" });
  await build.write({ file: target.path("rolldown.mjs") });
  for (const name of ["esbuild.cjs", "esbuild.mjs", "rolldown.mjs"]) {
    assert.equal(await target.run("node", name, bootstrap, name), "done\n");
  }
}
