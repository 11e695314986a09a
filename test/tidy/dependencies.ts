// Checks package.json files against imports: no missing, unused or unpinned dependency.

import { nameOfPackage, packageRules } from "./layers.ts";
import { sourceOf } from "./source.ts";
import { packageOf, partOf, type Rule, sources, type Tree } from "./tree.ts";

/** Libraries that production code is required to use. */
const requiredLibraries = ["@grpc/grpc-js", "@grpc/proto-loader", "protobufjs", "level", "pino"];

/** Dependencies of the root that are run, hold types, or are imported by an earlier release or by scripts/. */
const programs = [
  "node",
  "@biomejs/biome",
  "@types/node",
  "@types/pg",
  "@types/ws",
  "prom-client",
  "rolldown-plugin-dts",
  "typescript",
  "vitest",
];

interface Manifest {
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
  /** Lists the optional peers. */
  readonly peerDependenciesMeta?: Readonly<Record<string, unknown>>;
}

function manifestOf(tree: Tree, path: string): Manifest {
  return tree.has(path) ? (JSON.parse(tree.read(path)) as Manifest) : {};
}

const namesOf = (versions: Readonly<Record<string, string>> | undefined): readonly string[] =>
  Object.keys(versions ?? {});

/** `@varve/log/contract` → `@varve/log`; undefined for relative paths and Node built-ins. */
function dependencyOf(specifier: string): string | undefined {
  if (specifier.startsWith(".") || specifier.startsWith("node:")) return undefined;
  return /^(@[^/]+\/)?[^/]+/.exec(specifier)?.[0];
}

function packagesOf(tree: Tree): readonly string[] {
  return tree.paths
    .filter((path) => path.endsWith("/package.json") && packageOf(path) !== undefined)
    .map((path) => packageOf(path)!);
}

interface Use {
  readonly path: string;
  readonly line: number;
  readonly name: string;
  readonly isProduction: boolean;
  readonly isType: boolean;
}

function usesIn(tree: Tree, directory: string): readonly Use[] {
  return sources(tree)
    .filter((path) => path.startsWith(`${directory}/`))
    .flatMap((path) =>
      sourceOf(tree.read(path)).imports.flatMap(({ specifier, line, kind }) => {
        const name = dependencyOf(specifier);
        // Contract suites are tests, but live in src so that other packages can run them.
        const isProduction = partOf(path) === "src" && !path.startsWith(`${directory}/src/contract/`);
        return name === undefined ? [] : [{ path, line, name, isProduction, isType: kind === "type" }];
      }),
    );
}

/** The manual's examples run in a directory below test/, so that package declares what they import. */
function importedByExamples(tree: Tree): readonly string[] {
  return tree.paths
    .filter((path) => path.endsWith(".md"))
    .flatMap((path) => [...tree.read(path).matchAll(/^import .* from "([^"]+)";$/gm)])
    .flatMap((match) => dependencyOf(match[1]!) ?? []);
}

/**
 * Production imports must be in `dependencies`, except a required peer and the types of an optional one. Tests
 * may also use local or root `devDependencies`, and an application that a test installs uses its own package.json.
 */
export const importsAreDeclared: Rule = (tree) => {
  const atRoot = namesOf(manifestOf(tree, "package.json").devDependencies);
  return packagesOf(tree).flatMap((directory) => {
    const manifest = manifestOf(tree, `${directory}/package.json`);
    const { dependencies, devDependencies, peerDependencies, peerDependenciesMeta = {} } = manifest;
    const own = `@varve/${nameOfPackage(directory)}`;
    const forTests = [...namesOf(dependencies), ...namesOf(devDependencies), ...atRoot, own];
    return usesIn(tree, directory).flatMap(({ path, line, name, isProduction, isType }) => {
      if (namesOf(peerDependencies).includes(name) && (isType || !(name in peerDependenciesMeta))) return [];
      const beside = manifestOf(tree, path.replace(/[^/]+$/, "package.json"));
      if (!isProduction && namesOf(beside.dependencies).includes(name)) return [];
      if ((isProduction ? namesOf(dependencies) : forTests).includes(name)) return [];
      return [
        `${path}:${line}: imports ${name}: add it to "${isProduction ? "dependencies" : "devDependencies"}" of ${directory}/package.json`,
      ];
    });
  });
};

/** Production code must import each of `dependencies`, and some file each of `devDependencies`. */
export const declaredIsImported: Rule = (tree) => {
  const found: string[] = [];
  const everywhere = new Set<string>();
  for (const directory of packagesOf(tree)) {
    const { dependencies, devDependencies } = manifestOf(tree, `${directory}/package.json`);
    const uses = usesIn(tree, directory);
    for (const use of uses) everywhere.add(use.name);
    const byProduction = new Set(
      uses.filter((use) => use.isProduction || !directory.startsWith("packages/")).map((use) => use.name),
    );
    if (directory === "test") for (const name of importedByExamples(tree)) byProduction.add(name);
    const byAny = new Set(uses.map((use) => use.name));
    for (const name of namesOf(dependencies)) {
      if (byProduction.has(name)) continue;
      const advice = byAny.has(name)
        ? 'only tests import it, so move it to "devDependencies"'
        : "no file imports it, so remove it";
      found.push(`${directory}/package.json: ${name}: ${advice}`);
    }
    for (const name of namesOf(devDependencies)) {
      if (!byAny.has(name)) found.push(`${directory}/package.json: ${name}: no test imports it, so remove it`);
    }
  }
  for (const name of namesOf(manifestOf(tree, "package.json").devDependencies)) {
    if (!programs.includes(name) && !everywhere.has(name))
      found.push(`package.json: ${name}: no file imports it, so remove it`);
  }
  return found;
};

/** Versions are pinned in the pnpm catalog, which each package.json refers to. */
export const versionsAreInCatalog: Rule = (tree) => {
  const found: string[] = [];
  const used = new Set<string>();
  for (const path of ["package.json", ...packagesOf(tree).map((directory) => `${directory}/package.json`)]) {
    const { dependencies, devDependencies } = manifestOf(tree, path);
    for (const [name, version] of Object.entries({
      ...(path === "package.json" ? {} : dependencies),
      ...devDependencies,
    })) {
      const wanted = name.startsWith("@varve/") ? "workspace:*" : "catalog:";
      if (version !== wanted) found.push(`${path}: ${name} is "${version}"; write "${wanted}"`);
      used.add(name);
    }
  }
  for (const [name, version] of catalogOf(tree)) {
    const isPinned = /^(npm:\S+@)?\d+\.\d+\.\d+$/.test(version);
    if (!isPinned) found.push(`pnpm-workspace.yaml: ${name} is ${version}; pin one version`);
    if (!used.has(name)) found.push(`pnpm-workspace.yaml: ${name}: no package.json uses it, so remove it`);
  }
  return found;
};

/**
 * An install from git gets only the root's `dependencies`: the command's libraries and the bundler,
 * in versions that npm can read.
 */
export const rootListsTheCommandsLibraries: Rule = (tree) => {
  const needed = new Set(["@varve/cli", "rolldown"]);
  for (const name of needed) {
    if (!name.startsWith("@varve/")) continue;
    const { dependencies } = manifestOf(
      tree,
      `packages/${packageRules[name.slice("@varve/".length)]?.directory}/package.json`,
    );
    for (const dependency of namesOf(dependencies)) needed.add(dependency);
  }
  const listed = manifestOf(tree, "package.json").dependencies ?? {};
  const missing = catalogOf(tree).filter(([name, version]) => needed.has(name) && listed[name] !== version);
  return [
    ...missing.map(([name, version]) => `package.json: put "${name}": "${version}" in "dependencies"`),
    ...namesOf(listed)
      .filter((name) => !needed.has(name))
      .map((name) => `package.json: the command does not use ${name}; remove it`),
  ];
};

/** Parses the `name: version` lines of the `catalog:` block. */
function catalogOf(tree: Tree): readonly (readonly [string, string])[] {
  const text = tree.has("pnpm-workspace.yaml") ? tree.read("pnpm-workspace.yaml") : "";
  const block = /^catalog:\n((?:[ \t]+.*\n|\n)*)/m.exec(text)?.[1] ?? "";
  return [...block.matchAll(/^\s+"?([^":\s]+)"?:\s*(\S+)\s*$/gm)].map((match) => [match[1]!, match[2]!] as const);
}

/** Type-only imports do not count. */
export const requiredLibrariesAreUsed: Rule = (tree) => {
  const imported = new Set<string>();
  for (const path of sources(tree)) {
    if (partOf(path) !== "src" || !path.startsWith("packages/")) continue;
    for (const { specifier, kind } of sourceOf(tree.read(path)).imports)
      if (kind !== "type") imported.add(dependencyOf(specifier) ?? "");
  }
  return requiredLibraries
    .filter((name) => !imported.has(name))
    .map((name) => `${name}: no file under packages/**/src imports it; it is a required library`);
};
