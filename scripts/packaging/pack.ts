// Writes the npm tarballs to a directory: `npm run -s pack -- DIRECTORY`. Publishes nothing.
// Design: docs/decisions/0001-toolchain.md.

import { execSync } from "node:child_process";
import {
  appendFileSync,
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import process from "node:process";
import { type OutputChunk, rolldown } from "rolldown";
import { dts } from "rolldown-plugin-dts";
import { buildPackage, inlinedLibraries, inputOptions, type PackageSource } from "./build.mjs";
import { repositoryUrl } from "./repository.ts";

const root = join(import.meta.dirname, "../..");
const repository = repositoryUrl(root);

const packages: Readonly<Record<string, PackageSource>> = {
  "@varve/client": { directory: "packages/client", kind: "library", shares: [], subpaths: ["state", "tooling"] },
  "@varve/testing": { directory: "packages/tools/testing", kind: "library", shares: ["@varve/client"] },
  "@varve/replay": { directory: "packages/replay", kind: "library", shares: ["@varve/client"] },
  "@varve/nestjs": {
    directory: "packages/integrations/nestjs",
    kind: "library",
    shares: ["@varve/client", "@varve/postgres"],
    subpaths: ["postgres"],
  },
  "@varve/postgres": { directory: "packages/integrations/postgres", kind: "library", shares: ["@varve/client"] },
  "@varve/socket.io-adapter": {
    directory: "packages/integrations/socket.io-adapter",
    kind: "library",
    shares: ["@varve/client"],
  },
  varve: { directory: "packages/cli", kind: "command", shares: [] },
};

const exportOf = (entry: string) => ({
  import: { types: `./dist/${entry}.d.mts`, default: `./dist/${entry}.mjs` },
  default: { types: `./dist/${entry}.d.cts`, default: `./dist/${entry}.cjs` },
});

const entryFields = {
  library: {
    main: "./dist/index.cjs",
    types: "./dist/index.d.cts",
    exports: { ".": exportOf("index"), "./package.json": "./package.json" },
  },
  command: { bin: { varve: "dist/varve.cjs" }, exports: { "./package.json": "./package.json" } },
};

const subpathFields = (names: readonly string[]) => ({
  exports: {
    ...entryFields.library.exports,
    ...Object.fromEntries(names.map((name) => [`./${name}`, exportOf(name)])),
  },
  typesVersions: { "*": Object.fromEntries(names.map((name) => [name, [`./dist/${name}.d.cts`]])) },
});

/** Declares `Symbol.asyncDispose` and its kin for a project with an older `target` and without Node's types. */
const libReference = '/// <reference lib="esnext.disposable" />\n';

interface Manifest {
  readonly version: string;
  readonly description: string;
  readonly license: string;
  readonly engines: Readonly<Record<string, string>>;
  readonly dependencies: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
  readonly peerDependenciesMeta?: Readonly<Record<string, object>>;
}

function readManifest(directory: string): Manifest {
  return JSON.parse(readFileSync(join(root, directory, "package.json"), "utf8")) as Manifest;
}

/** The libraries that the compiled code loads, also through `createRequire`, with their pinned versions. */
function dependenciesOf(chunks: readonly OutputChunk[]): Record<string, string> {
  const loadCall = /(?:\b(?:require[\w$]*|import)|\))\("((?:@[^/"]+\/)?[^/"]+)/g;
  const loaded = new Set(chunks.flatMap(({ code }) => [...code.matchAll(loadCall)].map((match) => match[1])));
  return Object.fromEntries(Object.entries(readManifest(".").dependencies).filter(([name]) => loaded.has(name)));
}

function manifestOf(name: string, source: PackageSource, chunks: readonly OutputChunk[]): object {
  const { directory, kind, shares, subpaths } = source;
  const { version, description, license, engines, peerDependencies, peerDependenciesMeta } = readManifest(directory);
  const peers = { ...peerDependencies, ...Object.fromEntries(shares.map((peer) => [peer, version])) };
  return {
    name,
    version,
    description,
    keywords: ["kafka", "log", "event-streaming", "varve"],
    license,
    // npm accepts a package's provenance only if this field names the repository that built it.
    ...(repository !== undefined && { repository: { type: "git", url: `git+${repository}.git`, directory } }),
    engines,
    type: "commonjs",
    ...entryFields[kind],
    ...(subpaths && subpathFields(subpaths)),
    sideEffects: kind === "command",
    files: ["dist", "proto"],
    dependencies: Object.fromEntries(Object.entries(dependenciesOf(chunks)).filter(([name]) => !(name in peers))),
    peerDependencies: peers,
    // npm would fetch a required peer from the registry, where the name is not ours.
    peerDependenciesMeta: {
      ...peerDependenciesMeta,
      ...Object.fromEntries(shares.map((peer) => [peer, { optional: true }])),
    },
  };
}

/** Adds types, and an ES module that re-exports the CommonJS build so that both share one copy of each class. */
async function writeLibraryEntries(source: PackageSource, chunks: readonly OutputChunk[], dist: string): Promise<void> {
  const plugins = [dts({ cwd: join(root, source.directory), generator: "oxc", dtsOnly: true })];
  await using build = await rolldown({ ...inputOptions(source), plugins });
  const { output } = await build.generate({ format: "esm", chunkFileNames: "types-[name].js" });
  for (const { fileName, code } of output.filter(({ fileName }) => fileName.endsWith(".d.ts")) as OutputChunk[]) {
    // The entries of one package import the declarations that they share.
    const declarations = code.replaceAll(/( from "\.\/[\w.-]+)\.js"/g, '$1.cjs"');
    writeFileSync(join(dist, fileName.replace(/\.ts$/, ".cts")), libReference + declarations);
  }
  for (const { name, exports } of chunks.filter((chunk) => chunk.isEntry)) {
    writeFileSync(join(dist, `${name}.d.mts`), `export * from "./${name}.cjs";\n`);
    writeFileSync(join(dist, `${name}.mjs`), `export { ${exports.join(", ")} } from "./${name}.cjs";\n`);
  }
}

function writeCommandEntry(dist: string): void {
  const versionCheck = readFileSync(join(import.meta.dirname, "node-version.cjs"), "utf8");
  writeFileSync(join(dist, "varve.cjs"), `#!/usr/bin/env node\n${versionCheck}require("./main.cjs");\n`, {
    mode: 0o755,
  });
}

function writeInlinedLicenses(chunks: readonly OutputChunk[], dist: string): void {
  for (const name of inlinedLibraries) {
    if (!chunks.some(({ moduleIds }) => moduleIds.some((id) => id.includes(join("node_modules", name))))) continue;
    const license = readFileSync(join(root, "node_modules", name, "LICENSE"), "utf8");
    appendFileSync(join(dist, "THIRD-PARTY-LICENSES"), `${name}\n\n${license}\n`);
  }
}

/** @returns the tarball's path. */
async function pack(name: string, source: PackageSource, destination: string): Promise<string> {
  const stage = mkdtempSync(join(tmpdir(), "varve-pack-"));
  try {
    const dist = join(stage, "dist");
    const chunks = await buildPackage(source, dist);
    if (source.kind === "library") await writeLibraryEntries(source, chunks, dist);
    else writeCommandEntry(dist);
    writeInlinedLicenses(chunks, dist);
    writeFileSync(join(stage, "package.json"), `${JSON.stringify(manifestOf(name, source, chunks), undefined, 2)}\n`);
    copyFileSync(join(root, source.directory, "README.md"), join(stage, "README.md"));
    copyFileSync(join(root, "LICENSE"), join(stage, "LICENSE"));
    if (source.kind === "command") cpSync(join(root, "proto"), join(stage, "proto"), { recursive: true });
    // Through a shell, because npm is a .cmd file on Windows.
    const tarball = execSync("npm pack . --silent --pack-destination .", { cwd: stage, encoding: "utf8" }).trim();
    copyFileSync(join(stage, tarball), join(destination, tarball));
    return join(destination, tarball);
  } finally {
    rmSync(stage, { recursive: true });
  }
}

const [argument, ...extra] = process.argv.slice(2);
if (argument === undefined || argument.startsWith("-") || extra.length > 0) {
  process.stderr.write("usage: npm run -s pack -- DIRECTORY\n");
  process.exit(2);
}
const destination = resolve(argument);
mkdirSync(destination, { recursive: true });
for (const [name, source] of Object.entries(packages))
  process.stdout.write(`${await pack(name, source, destination)}\n`);
