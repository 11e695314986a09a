// Lays out what the container image holds, run while the image is built (deploy/Dockerfile): the bundle of `varve`, the packages that it loads from
// outside itself, and nothing that only a developer needs. The bundle knows them by their paths, so everything keeps its own.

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

/** The real folders of all packages that run with the one in `folder`: its dependencies and theirs. */
function withDependencies(folder: string, found: Set<string> = new Set()): ReadonlySet<string> {
  if (found.has(folder)) return found;
  found.add(folder);
  const { dependencies, optionalDependencies } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8")) as Manifest;
  for (const name of Object.keys({ ...dependencies, ...optionalDependencies })) {
    // An optional one of another platform is not installed.
    const installed = installedFolder(folder, name);
    if (installed !== undefined) withDependencies(installed, found);
  }
  return found;
}

/** As Node looks for it. */
function installedFolder(from: string, name: string): string | undefined {
  const path = join(from, "node_modules", name);
  if (existsSync(path)) return realpathSync(path);
  return from === dirname(from) ? undefined : installedFolder(dirname(from), name);
}

/** To the same place in the image. */
function copy(path: string, image: string): void {
  cpSync(path, join(image, path), { recursive: true, verbatimSymlinks: true });
}

async function layOut(image: string): Promise<void> {
  for (const folder of withDependencies(join(root, "packages", "cli"))) {
    const store = /^.*\/node_modules\/\.pnpm\/[^/]+/.exec(folder)?.[0];
    // A package of the store lies beside links to its dependencies; of ours only the links and the version are asked for.
    if (store !== undefined) copy(store, image);
    else for (const name of ["package.json", "node_modules"]) if (existsSync(join(folder, name))) copy(join(folder, name), image);
  }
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
  process.stderr.write("usage: node scripts/image.ts FOLDER\n");
  process.exit(2);
}
await layOut(image);
