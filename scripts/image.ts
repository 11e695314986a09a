// Stages the container image's files for deploy/Dockerfile: the `varve` bundle, its runtime
// dependencies and the .proto files. All keep their absolute paths, because the bundle refers to them.

import { chmodSync, cpSync, existsSync, mkdirSync, readFileSync, realpathSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import { makeBundle } from "./bundle.ts";
import { serveOnce } from "./serve-once.ts";

const root = join(import.meta.dirname, "..");
const command = "usr/local/bin/varve";

interface Manifest {
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

/** The real paths of a package and its transitive dependencies. */
function withDependencies(directory: string, found: Set<string> = new Set()): ReadonlySet<string> {
  if (found.has(directory)) return found;
  found.add(directory);
  const { dependencies, optionalDependencies } = JSON.parse(
    readFileSync(join(directory, "package.json"), "utf8"),
  ) as Manifest;
  for (const name of Object.keys({ ...dependencies, ...optionalDependencies })) {
    // The bundle holds the compiled console, which needs none of its libraries.
    if (name === "@varve/console") continue;
    // Optional dependencies for other platforms are not installed.
    const installed = resolvePackage(directory, name);
    if (installed !== undefined) withDependencies(installed, found);
  }
  return found;
}

/** Follows Node's module resolution. */
function resolvePackage(from: string, name: string): string | undefined {
  const path = join(from, "node_modules", name);
  if (existsSync(path)) return realpathSync(path);
  return from === dirname(from) ? undefined : resolvePackage(dirname(from), name);
}

/** Copies a path to the same location in the image. */
function copy(path: string, image: string): void {
  cpSync(path, join(image, path), { recursive: true, verbatimSymlinks: true });
}

async function layOut(image: string): Promise<void> {
  for (const directory of withDependencies(join(root, "packages", "cli"))) {
    const store = /^.*\/node_modules\/\.pnpm\/[^/]+/.exec(directory)?.[0];
    // A pnpm store entry includes its dependency links. Workspace packages are bundled, so they
    // need only their manifest and links.
    if (store !== undefined) copy(store, image);
    else
      for (const name of ["package.json", "node_modules"])
        if (existsSync(join(directory, name))) copy(join(directory, name), image);
  }
  copy(join(root, "proto"), image);
  const bundle = await makeBundle(root, "image");
  await serveOnce(root, bundle);
  copy(bundle, image);
  const program = join(bundle, "varve.cjs");
  chmodSync(join(image, program), 0o755);
  mkdirSync(dirname(join(image, command)), { recursive: true });
  symlinkSync(program, join(image, command));
}

const [image] = process.argv.slice(2);
if (image === undefined) {
  process.stderr.write("usage: node scripts/image.ts DIRECTORY\n");
  process.exit(2);
}
await layOut(image);
