// Bundles `varve`, `start` and the demo's workers into a few files for fast startup. program.mjs selects
// the bundle to run. Design: docs/decisions/0001-toolchain.md.

import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, sep } from "node:path";
import { pathToFileURL } from "node:url";
import { type Plugin, RolldownMagicString, rolldown } from "rolldown";
import { directImports } from "./packaging/direct-imports.mjs";
import { prebuiltConsole } from "./packaging/prebuilt-console.mjs";
import { bundledSources, bundlesDirectory, canRunSources } from "./program.mjs";

/** Recent bundles are kept because a running process may still load their chunks. */
const bundlesKept = 4;

/** Not bundled: crc32 loads native code, and proto-loader is large and unused at startup. */
const externalPackages = /^(?:@node-rs\/crc32|@grpc\/proto-loader)$/;
/** The import through which Level loads its native code. */
const levelBinding = { specifier: "./binding", from: `${sep}classic-level${sep}` };

/** Modules that few commands use. Some import the server, YAML or the replay library. */
const occasionalModules =
  /\/cli\/src\/(?:(?:access|backup|certificates|mirror|replay)\/(?!commands|flags)|index\.ts|load\/|up\/|files\/write-|parsing\/settings-file)/;

/** Each file costs half a millisecond at startup, so modules that load together share one. */
const chunks = [
  {
    name: "shared",
    test: /\/packages\/(?:base\/(?!sim|proto\/src\/reflection)|transports\/grpc\/src\/(?!node\/))\b/,
    priority: 4,
  },
  { name: "http2", test: /\/transports\/grpc\/src\/node\/(?!grpc-js\/|network\.ts)/, priority: 4 },
  { name: "grpc", test: /\/(?:@grpc\/grpc-js|transports\/grpc\/src\/node)\//, priority: 3 },
  {
    // Without the object stores, which would bring AWS's client to every node.
    name: "server",
    test: /\/packages\/(?:cluster\/(?:metadata|partition)|storage|controller|broker|server(?!\/src\/node\/object-store))\//,
    priority: 2,
  },
  {
    name: "command-line",
    test: (id: string) => /\/packages\/cli\/src\/(?!commands\/|main\.ts)/.test(id) && !occasionalModules.test(id),
    priority: 1,
  },
].map(({ test, ...chunk }) => ({
  ...chunk,
  test(id: string) {
    const path = id.replaceAll(sep, "/");
    return test instanceof RegExp ? test.test(path) : test(path);
  },
}));

/** Points `import.meta` at the source file, so that relative reads and requires still resolve. */
const sourceLocations: Plugin = {
  name: "source-locations",
  transform: {
    filter: { id: /[\\/](?:packages|examples)[\\/].*\.ts$/, code: /import\.meta\./ },
    handler(code, id) {
      const text = new RolldownMagicString(code);
      text.replaceAll("import.meta.url", JSON.stringify(pathToFileURL(id).href));
      text.replaceAll("import.meta.dirname", JSON.stringify(dirname(id)));
      return { code: text.toString(), map: text.generateMap({ hires: true }).toString() };
    },
  },
};

/**
 * grpc-js calls `isIPv6` on every address, and compiling its regex takes 7 ms. `isIP` tries IPv4
 * first and usually avoids that.
 */
const cheapAddresses: Plugin = {
  name: "cheap-addresses",
  transform: {
    filter: { id: /@grpc\/grpc-js\//, code: "isIPv6)(" },
    handler(code) {
      const text = new RolldownMagicString(code);
      text.replaceAll("(0, net_1.isIPv6)(", "((host) => (0, net_1.isIP)(host) === 6)(");
      return { code: text.toString(), map: text.generateMap({ hires: true }).toString() };
    },
  },
};

const externals: Plugin = {
  name: "externals",
  resolveId: {
    filter: { id: [externalPackages, /^\.\/binding$/] },
    async handler(specifier, importer, options) {
      if (specifier === levelBinding.specifier && importer?.includes(levelBinding.from) !== true) return null;
      const resolved = await this.resolve(specifier, importer, { ...options, skipSelf: true });
      if (resolved === null) throw new Error(`${specifier} is not installed, and ${importer} imports it`);
      return { id: resolved.id, external: true };
    },
  },
};

/**
 * @param name the name of the bundle's directory.
 * @returns its path.
 */
export async function makeBundle(root: string, name: string): Promise<string> {
  const directory = join(bundlesDirectory(root), name);
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  const build = await rolldown({
    cwd: root,
    input: Object.fromEntries(Object.entries(bundledSources).map(([command, source]) => [command, join(root, source)])),
    platform: "node",
    ...(!canRunSources && { transform: { target: "es2024" } }),
    // The demo imports eagerly what the command imports lazily.
    checks: { ineffectiveDynamicImport: false },
    makeAbsoluteExternalsRelative: false,
    // The output is CommonJS because importing a Node built-in evaluates all its lazy exports: 29
    // ms for node:http and 16 ms for node:fs.
    plugins: [prebuiltConsole, sourceLocations, cheapAddresses, externals, directImports],
  });
  try {
    await build.write({
      dir: directory,
      format: "cjs",
      entryFileNames: "[name].cjs",
      chunkFileNames: "[name]-[hash].cjs",
      codeSplitting: { groups: chunks },
      comments: { jsdoc: false, legal: false, annotation: false },
      sourcemap: true,
    });
  } finally {
    await build.close();
  }
  for (const name of readdirSync(directory)) if (name.endsWith(".cjs")) escapeWideCharacters(join(directory, name));
  return directory;
}

/** V8 retains source text, at two bytes per character if any is above U+00FF. */
function escapeWideCharacters(path: string): void {
  const escaped = (wide: string) => `\\u${wide.charCodeAt(0).toString(16).padStart(4, "0")}`;
  writeFileSync(path, readFileSync(path, "utf8").replaceAll(/[\u0100-\uffff]/g, escaped));
}

export function removeOldBundles(root: string): void {
  const directory = bundlesDirectory(root);
  const bundles = readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => ({ path: join(directory, name), modifiedMs: statSync(join(directory, name)).mtimeMs }))
    .sort((one, other) => other.modifiedMs - one.modifiedMs);
  for (const { path } of bundles.slice(bundlesKept)) rmSync(path, { recursive: true, force: true });
}
