// Compiles one workspace package, with those it imports, to CommonJS that runs on Node 20.
// Plain JavaScript, because an install from git runs it below node_modules on the user's Node.
// Design: docs/decisions/0001-toolchain.md.

import { isAbsolute, join } from "node:path";
import { rolldown } from "rolldown";
import { packagesByName } from "../workspace.mjs";
import { directImports } from "./direct-imports.mjs";
import { prebuiltConsole } from "./prebuilt-console.mjs";

const root = join(import.meta.dirname, "../..");
const workspace = packagesByName(root);
const builtIns = join(import.meta.dirname, "built-ins.mjs");

/** Libraries that ship only as ES modules, which Jest cannot require. They are compiled in. */
export const inlinedLibraries = ["@marcbachmann/cel-js", "commander", "flatqueue"];

/** Modules that few commands use. Some import the server, YAML or the replay library. */
const occasionalModules =
  /\/cli\/src\/(?:(?:access|backup|certificates|mirror|replay|schema)\/(?!commands|flags)|index\.ts|load\/|up\/|files\/write-|parsing\/settings-file)/;

/** Each file costs half a millisecond at startup, so modules that load together share one. */
const commandChunks = [
  {
    name: "shared",
    test: /\/packages\/(?:base\/(?!sim|schemas|proto\/src\/reflection)|client|transports\/grpc\/src\/(?!node\/))\b/,
    except: /\/client\/src\/(?:state|log\/tables)\//,
    priority: 3,
  },
  {
    name: "server",
    test: /\/packages\/(?:cluster\/(?:raft|metadata|partition)|storage|controller|broker|server)\//,
    // They would make every node load AWS's client.
    except: /\/server\/src\/node\/object-store\//,
    priority: 2,
  },
  {
    name: "command-line",
    test: /\/packages\/cli\/src\/(?!commands\/|main\.ts)/,
    except: occasionalModules,
    priority: 1,
  },
].map(({ test, except, ...chunk }) => ({
  ...chunk,
  test(id) {
    const path = id.slice(root.length).replaceAll("\\", "/");
    return test.test(path) && !except?.test(path);
  },
}));

/** An install from git has no workspace links. */
const workspacePackages = {
  name: "workspace-packages",
  resolveId: {
    filter: { id: /^@varve\// },
    handler(specifier) {
      const [scope, name, ...subpath] = specifier.split("/");
      const { directory, exports } = workspace.get(`${scope}/${name}`);
      return join(root, directory, exports[[".", ...subpath].join("/")]);
    },
  },
};

/** A library may be loaded by Jest, or bundled again into an ES module, which has no `__filename`. */
const foreignLoaders = {
  name: "foreign-loaders",
  transform: {
    filter: { id: /\.ts$/, code: /instanceof Error\b|createRequire/ },
    handler: (code) =>
      code
        .replaceAll(/instanceof Error\b/g, "instanceof ErrorOfAnyRealm")
        .replaceAll(
          "createRequire(import.meta.url)",
          'createRequire(typeof __filename === "string" ? __filename : process.argv[1])',
        ),
  },
};

/** A library throws the SDK's own `ClusterError`, so that even their constructors are identical. */
const sharedErrorClass = {
  name: "shared-error-class",
  transform: {
    filter: { id: /model[\\/]src[\\/]errors\.ts$/ },
    handler: (code) =>
      code.replace(
        /^export class ClusterError .*?^}/ms,
        'import { ClusterError } from "@varve/client";\nexport { ClusterError };',
      ),
  },
};

/**
 * Each library has a copy of the runtime, but buffers pass between them. With separate reference counts,
 * a test cluster's network would free a response that the SDK has retained. A new form of `Lease` needs a new key.
 */
const sharedLeases = {
  name: "shared-leases",
  transform: {
    filter: { id: /runtime[\\/]src[\\/]leases\.ts$/ },
    handler(code) {
      const shared = code.replace(/^const leases = /m, '$&globalThis[Symbol.for("varve.leases.1")] ??= ');
      if (shared === code) throw new Error("leases.ts no longer declares `const leases`");
      return shared;
    },
  },
};

export function inputOptions({ directory, kind, shares, subpaths = [] }) {
  const entry = kind === "library" ? "index" : "main";
  const { exports } = [...workspace.values()].find((one) => one.directory === directory);
  const isBundled = (specifier) => isAbsolute(specifier) || /^(?:\.|@varve\/|@oxc-project\/)/.test(specifier);
  return {
    cwd: join(root, directory),
    input: {
      [entry]: join(root, directory, "src", `${entry}.ts`),
      ...Object.fromEntries(subpaths.map((name) => [name, join(root, directory, exports[`./${name}`])])),
    },
    platform: "node",
    external: (specifier, _importer, isResolved) =>
      !isResolved &&
      (shares.some((name) => `${specifier}/`.startsWith(`${name}/`)) ||
        !(isBundled(specifier) || inlinedLibraries.includes(specifier))),
    treeshake: { moduleSideEffects: false },
    // The command imports eagerly some modules that a library imports lazily.
    checks: { ineffectiveDynamicImport: false, ineffectiveChunkOptimization: false },
  };
}

export async function buildPackage(source, outputDirectory) {
  const isLibrary = source.kind === "library";
  const build = await rolldown({
    ...inputOptions(source),
    // Below node_modules, a search would find the application's tsconfig.json.
    tsconfig: join(root, "tsconfig.json"),
    plugins: [
      workspacePackages,
      prebuiltConsole,
      source.shares.includes("@varve/client") && sharedErrorClass,
      isLibrary && foreignLoaders,
      isLibrary && sharedLeases,
      !isLibrary && directImports,
    ],
    transform: {
      target: "es2023",
      // Keep in step with `lib` in tsconfig.json, which hides the other built-ins after ES2023.
      inject: {
        "Promise.withResolvers": [builtIns, "withResolvers"],
        "Map.groupBy": [builtIns, "mapGroupBy"],
        "Object.groupBy": [builtIns, "objectGroupBy"],
        ErrorOfAnyRealm: [builtIns, "ErrorOfAnyRealm"],
      },
    },
  });
  try {
    const { output } = await build.write({
      dir: outputDirectory,
      format: "cjs",
      strict: true,
      entryFileNames: "[name].cjs",
      chunkFileNames: "[name].cjs",
      comments: { jsdoc: false, legal: false, annotation: false },
      // Jest rejects import() by default. The command needs it to load replay handlers.
      ...(isLibrary ? { dynamicImportInCjs: false } : { codeSplitting: { groups: commandChunks } }),
    });
    return output.filter((file) => file.type === "chunk");
  } finally {
    await build.close();
  }
}
