// Packs what is published on npm, as tarballs in a folder; publishing them is somebody's own step: `npm run -s pack -- FOLDER`.
// Each package is one bundle of our packages, with its types; libraries stay dependencies: docs/decisions/0013-published-packages.md.

import { execFileSync } from "node:child_process";
import { chmodSync, copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import process from "node:process";
import { type OutputChunk, type RolldownOptions, rolldown } from "rolldown";
import { dts } from "rolldown-plugin-dts";

const root = join(import.meta.dirname, "../..");

interface Published {
  readonly name: string;
  /** Whose `src`, version, description and README it has. */
  readonly folder: string;
  readonly kind: "library" | "command";
  /** Published packages that it shares with its users: what they make with one must fit the other. */
  readonly shares: readonly string[];
}

const published: readonly Published[] = [
  { name: "@varve/client", folder: "packages/client", kind: "library", shares: [] },
  { name: "@varve/testing", folder: "packages/testing", kind: "library", shares: ["@varve/client"] },
  { name: "@varve/replay", folder: "packages/replay", kind: "library", shares: ["@varve/client"] },
  { name: "varve", folder: "packages/cli", kind: "command", shares: [] },
];

interface Manifest {
  readonly version: string;
  readonly description: string;
  readonly license: string;
  readonly engines: Readonly<Record<string, string>>;
}

/** Few files, for each costs a start half a millisecond; what only some commands need is cut off by itself. */
const commandChunks = [
  { name: "shared", test: /\/packages\/(?:model|record|runtime|proto|api|client|transport-grpc\/src\/(?!grpc-js))\b/, priority: 3 },
  { name: "server", test: /\/packages\/(?:raft|metadata|log|partition|controller|broker|server)\//, priority: 2 },
  { name: "command-line", test: /\/packages\/cli\/src\/(?!commands\/|main\.ts)/, priority: 1 },
];

/** Libraries are named, our own files are paths, and our own packages are bundled but for the shared ones. */
function isOutside(specifier: string, { shares }: Published): boolean {
  const isOurs = /^(?:[./]|@varve\/)/.test(specifier);
  return !isOurs || shares.includes(specifier);
}

function inputOf(of: Published): RolldownOptions {
  const entry = of.kind === "library" ? { index: "src/index.ts" } : { main: "src/main.ts" };
  return {
    cwd: join(root, of.folder),
    input: Object.fromEntries(Object.entries(entry).map(([name, source]) => [name, join(root, of.folder, source)])),
    platform: "node",
    external: (specifier) => isOutside(specifier, of),
    treeshake: { moduleSideEffects: false },
    // What a library loads late, a command may load at once.
    checks: { ineffectiveDynamicImport: false },
  };
}

/** @returns the libraries that the code imports or requires, without Node's own. */
async function bundle(of: Published, folder: string): Promise<readonly string[]> {
  const build = await rolldown(inputOf(of));
  const comments = { jsdoc: false, legal: false, annotation: false };
  // A command starts faster as CommonJS, a library is imported: docs/decisions/0009-bundle.md.
  const shape =
    of.kind === "library"
      ? ({ format: "esm", chunkFileNames: "[name].js" } as const)
      : ({ format: "cjs", entryFileNames: "[name].cjs", chunkFileNames: "[name].cjs", codeSplitting: { groups: commandChunks } } as const);
  const { output } = await build.write({ dir: folder, comments, ...shape });
  await build.close();
  const chunks = output.filter((file): file is OutputChunk => file.type === "chunk");
  const names = new Set(chunks.map(({ fileName }) => fileName));
  const imported = chunks.flatMap((chunk) => [...chunk.imports, ...chunk.dynamicImports]).filter((name) => !names.has(name));
  // What is required late, by a `require` that the code has made itself.
  const required = chunks.flatMap(({ code }) => [...code.matchAll(/(?:\brequire[\w$]*|\))\("([^"]+)"\)/g)].map((match) => match[1]!));
  const known = catalog();
  const libraries = [...imported, ...required].map((name) => /^(?:@[^/]+\/)?[^/]+/.exec(name)![0]);
  return [...new Set(libraries)].filter((name) => known.has(name) || of.shares.includes(name)).sort();
}

async function declare(of: Published, folder: string): Promise<void> {
  const build = await rolldown({ ...inputOf(of), plugins: [dts({ cwd: join(root, of.folder), generator: "oxc", dtsOnly: true })] });
  await build.write({ dir: folder, format: "esm" });
  await build.close();
}

/** The `catalog:` block of pnpm-workspace.yaml: name → version. */
function catalog(): ReadonlyMap<string, string> {
  const block = /^catalog:\n((?: .*\n)+)/m.exec(readFileSync(join(root, "pnpm-workspace.yaml"), "utf8"))![1]!;
  return new Map([...block.matchAll(/^\s+"?([^":\s]+)"?:\s*(\S+)$/gm)].map((match) => [match[1]!, match[2]!]));
}

function manifestOf(of: Published, libraries: readonly string[]): object {
  const { version, description, license, engines } = JSON.parse(readFileSync(join(root, of.folder, "package.json"), "utf8")) as Manifest;
  const versions = catalog();
  const { name, kind } = of;
  const entry =
    kind === "library"
      ? { type: "module", exports: { ".": { types: "./dist/index.d.ts", default: "./dist/index.js" }, "./package.json": "./package.json" } }
      : { type: "commonjs", bin: { varve: "dist/main.cjs" }, exports: { "./package.json": "./package.json" } };
  return {
    name,
    version,
    description,
    keywords: ["kafka", "log", "event-streaming", "varve"],
    license,
    engines,
    ...entry,
    sideEffects: kind === "command",
    files: ["dist"],
    dependencies: Object.fromEntries(libraries.map((library) => [library, versions.get(library) ?? version])),
  };
}

/** @returns the tarball's path. */
async function pack(of: Published, folder: string): Promise<string> {
  const stage = mkdtempSync(join(tmpdir(), "varve-pack-"));
  try {
    const dist = join(stage, "dist");
    const libraries = await bundle(of, dist);
    if (of.kind === "library") await declare(of, dist);
    else chmodSync(join(dist, "main.cjs"), 0o755);
    writeFileSync(join(stage, "package.json"), `${JSON.stringify(manifestOf(of, libraries), undefined, 2)}\n`);
    copyFileSync(join(root, of.folder, "README.md"), join(stage, "README.md"));
    copyFileSync(join(root, "LICENSE"), join(stage, "LICENSE"));
    const told = execFileSync("npm", ["pack", "--silent", "--pack-destination", folder], { cwd: stage, encoding: "utf8" });
    return join(folder, told.trim());
  } finally {
    rmSync(stage, { recursive: true });
  }
}

const [where] = process.argv.slice(2);
if (where === undefined) {
  process.stderr.write("usage: npm run -s pack -- FOLDER\n");
  process.exit(2);
}
const folder = resolve(where);
mkdirSync(folder, { recursive: true });
for (const of of published) process.stdout.write(`${await pack(of, folder)}\n`);
