// Packs what is published, installs it in an empty folder outside of the repository, and uses it there as a stranger would: on the oldest Node that
// is supported, with TypeScript at its strictest. Needs the registry that `npm install` uses, or npm's cache.

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { checkPackage, createPackageFromTarballData } from "@arethetypeswrong/core";
import { publint } from "publint";
import { formatMessage } from "publint/utils";
import { clientPages, exampleAddress, exampleOutput, examplesOf, selfContainedPages } from "./examples.ts";

const execute = promisify(execFile);
const root = join(import.meta.dirname, "../..");
const outputBytesMax = 16 * 1024 * 1024;

interface Manifest {
  readonly version: string;
  readonly engines: { readonly node: string };
}

function manifestIn(folder: string): Manifest {
  return JSON.parse(readFileSync(join(folder, "package.json"), "utf8")) as Manifest;
}

/** @throws with everything that it wrote, when it fails. */
async function run(file: string, args: readonly string[], cwd: string): Promise<string> {
  try {
    return (await execute(file, args, { cwd, maxBuffer: outputBytesMax })).stdout;
  } catch (error) {
    const { stdout, stderr, message } = error as Error & { readonly stdout: string; readonly stderr: string };
    throw new Error(`${message}\n${stdout}${stderr}`);
  }
}

async function install(tarballs: readonly string[], folder: string): Promise<string> {
  const oldestNode = /^>=(\d+\.\d+)$/.exec(manifestIn(join(root, "packages/client")).engines.node)![1]!;
  writeFileSync(join(folder, "package.json"), JSON.stringify({ name: "stranger", private: true, type: "module" }));
  const tools = [
    `node@${oldestNode}.0`,
    `typescript@${manifestIn(join(root, "node_modules/typescript")).version}`,
    `@types/node@${oldestNode.split(".")[0]}`,
  ];
  await run("npm", ["install", "--prefer-offline", "--no-audit", "--no-fund", ...tarballs, ...tools], folder);
  const node = join(folder, "node_modules/.bin/node");
  const version = (await run(node, ["--version"], folder)).trim();
  if (version !== `v${oldestNode}.0`) throw new Error(`the examples would run on ${version}, not on ${oldestNode}.0`);
  return node;
}

/** What those say who read a great many packages. */
async function lint(tarball: string): Promise<void> {
  const bytes = readFileSync(tarball);
  const data = bytes.buffer.slice(bytes.byteOffset, bytes.byteOffset + bytes.length);
  const { messages, pkg } = await publint({ pack: { tarball: data }, strict: true });
  const found = messages.map((message) => `publint: ${formatMessage(message, pkg)}`);
  const types = await checkPackage(createPackageFromTarballData(new Uint8Array(data)));
  // Node from 24.17 on requires ES modules too; what was found for older ones, and for older compilers, is of no use to anybody.
  const isOfUse = (problem: object) => !("resolutionKind" in problem && /^node(?:10|16-cjs)$/.test(String(problem.resolutionKind)));
  if (types.types !== false) for (const problem of types.problems.filter(isOfUse)) found.push(`types: ${JSON.stringify(problem)}`);
  if (found.length > 0) throw new Error(`${tarball}:\n${found.join("\n")}`);
}

interface Server {
  readonly process: ChildProcess;
  readonly address: string;
  readonly ended: Promise<unknown>;
}

/** `varve server` out of the installed package. */
async function startServer(node: string, folder: string): Promise<Server> {
  const words = ["server", "--data-dir", join(folder, "data"), "--listener", "127.0.0.1:0", "--http-listener", "", "--format", "json"];
  const server = spawn(node, [join(folder, "node_modules/.bin/varve"), ...words], { cwd: folder, stdio: ["ignore", "pipe", "pipe"] });
  const said: Buffer[] = [];
  server.stderr.on("data", (text: Buffer) => said.push(text));
  const ended = once(server, "close");
  const report = await Promise.race([once(server.stdout, "data"), ended.then(() => undefined)]);
  if (report === undefined) throw new Error(`varve server has ended:\n${Buffer.concat(said).toString()}`);
  return { process: server, address: (JSON.parse(String(report[0])) as { readonly address: string }).address, ended };
}

/** Codecs are native code that is loaded when it is first used: only use shows that it was installed. */
const codecsProgram = `
  import { startCluster } from "@varve/testing";
  await using cluster = await startCluster({ brokers: 1 });
  const varve = await cluster.connect();
  await varve.admin.createTopic({ name: "codecs", partitions: 1 });
  for (const compression of ["none", "gzip", "snappy", "lz4", "zstd"] as const) {
    await varve.send("codecs", { value: compression.repeat(100) }, { compression });
  }
  const lengths: number[] = [];
  for await (const record of varve.consume("codecs", { from: "earliest", until: "end" })) lengths.push(record.text().length);
  console.log(lengths.join(" "));
`;

async function say<Value>(what: string, act: () => Promise<Value>): Promise<Value> {
  const startedMs = performance.now();
  const value = await act();
  process.stdout.write(`  ${what} (${((performance.now() - startedMs) / 1000).toFixed(1)} s)\n`);
  return value;
}

const settings = {
  compilerOptions: {
    target: "esnext",
    module: "nodenext",
    types: ["node"],
    strict: true,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    skipLibCheck: false,
    noEmit: true,
  },
  include: ["*.ts"],
};

async function runExamples(node: string, folder: string): Promise<void> {
  const settingsPath = join(folder, "tsconfig.json");
  const programs = [...selfContainedPages.flatMap((page) => examplesOf(page)), codecsProgram];
  const names = programs.map((_, at) => `cluster-${at}.ts`);
  for (const [at, name] of names.entries()) writeFileSync(join(folder, name), programs[at]!);
  for (const [at, page] of clientPages.entries()) writeFileSync(join(folder, `client-${at}.ts`), examplesOf(page)[0]!);
  writeFileSync(settingsPath, JSON.stringify(settings));
  await say("examples are compiled", () => run(node, ["node_modules/typescript/bin/tsc"], folder));
  await say("examples run with a cluster of @varve/testing", async () => {
    const outputs: string[] = [];
    for (const name of names) outputs.push(await run(node, [name], folder));
    if (outputs.at(-1) !== "400 400 600 300 400\n") throw new Error(`codecs gave ${outputs.at(-1)}`);
  });
}

async function runAgainstServer(node: string, folder: string): Promise<void> {
  const server = await startServer(node, folder);
  try {
    for (const [at, page] of clientPages.entries()) {
      const name = "client-0.ts";
      writeFileSync(
        join(folder, name),
        examplesOf(page)[0]!.replace(exampleAddress, server.address).replaceAll('"orders"', `"orders-${at}"`),
      );
      const output = await run(node, [name], folder);
      if (!exampleOutput.test(output)) throw new Error(`${page} wrote:\n${output}`);
    }
    const varve = join(folder, "node_modules/.bin/varve");
    // The filter library is loaded on first use, so only a filtered replay shows that it was installed.
    const replayed = await run(
      node,
      [varve, "replay", "run", "orders-0", "--where", "value.total > 1", "--to-stdout", "-b", server.address],
      folder,
    );
    if (!replayed.includes('"key":"c42"')) throw new Error(`varve replay wrote ${replayed}`);
    const version = await run(node, [varve, "version"], folder);
    const { version: packed } = manifestIn(join(folder, "node_modules/varve"));
    if (!version.startsWith(`varve ${packed} on Node `)) throw new Error(`varve version says ${version}`);
  } finally {
    server.process.kill("SIGTERM");
    await server.ended;
  }
}

async function main(folder: string): Promise<void> {
  const packed = join(folder, "packed");
  await say("packed", () => run(process.execPath, [join(root, "scripts/packaging/pack.ts"), packed], root));
  const tarballs = readdirSync(packed).map((name) => join(packed, name));
  await say("publint and the check of types find nothing", () => Promise.all(tarballs.map(lint)));
  const node = await say("installed", () => install(tarballs, folder));
  await runExamples(node, folder);
  await say("the examples of the client run with a server of varve", () => runAgainstServer(node, folder));
}

const folder = mkdtempSync(join(tmpdir(), "varve-published-"));
try {
  await main(folder);
} finally {
  rmSync(folder, { recursive: true, force: true });
}
