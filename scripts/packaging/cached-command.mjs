// Compiles the command on the first run after an install from git, and caches the result.

import {
  accessSync,
  chmodSync,
  constants,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createRequire } from "node:module";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { sourcesFingerprint } from "../program.mjs";

const root = join(import.meta.dirname, "../..");
const entry = join("dist", "main.cjs");

/** @returns the path of the compiled entry point: inside the package, or in the user's cache if that is read-only. */
export async function compiledCommand() {
  const fingerprint = sourcesFingerprint(root);
  let directory = join(root, ".cache", fingerprint);
  if (!existsSync(directory) && !isWritable(root)) {
    directory = resolve(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "varve", fingerprint);
  }
  if (!existsSync(directory)) await compile(directory);
  return join(directory, entry);
}

function isWritable(path) {
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/** Builds beside `directory` and renames, so that an interrupted or concurrent run sees no partial build. */
async function compile(directory) {
  mkdirSync(dirname(directory), { recursive: true });
  const stage = mkdtempSync(`${directory}-`);
  try {
    const { buildPackage } = await import("./build.mjs");
    await buildPackage({ directory: "packages/cli", kind: "command", shares: [] }, join(stage, "dist"));
    const { version, dependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
    writeFileSync(join(stage, "package.json"), JSON.stringify({ version }));
    for (const name of Object.keys(dependencies)) linkDependency(name, stage);
    chmodSync(stage, 0o755);
    renameSync(stage, directory);
  } catch (error) {
    rmSync(stage, { recursive: true, force: true });
    if (!existsSync(directory)) throw error;
  }
}

/** Code in the user's cache would not find the installed libraries otherwise. */
function linkDependency(name, stage) {
  const candidates = createRequire(import.meta.url)
    .resolve.paths(name)
    .map((modules) => join(modules, name));
  const installed = candidates.find((path) => existsSync(path));
  if (installed === undefined) throw new Error(`${name} is missing; install Varve again`);
  const link = join(stage, "node_modules", name);
  mkdirSync(dirname(link), { recursive: true });
  symlinkSync(installed, link, "junction");
}
