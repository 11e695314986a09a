// Decides what `varve` and `start` run: the bundle if it is current, otherwise the sources. Shared
// by the launcher (on Node 20 or newer), the tests and the benchmarks.

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { packageDirectories } from "./workspace.mjs";

/** The entry point of each bundled command. */
export const bundledSources = {
  start: "examples/demo/start.ts",
  "demo-worker": "examples/demo/checksum-worker.ts",
  "demo-counter": "examples/demo/file-counter.ts",
  varve: "packages/cli/src/main.ts",
};

/** Whether this Node parses `await using`, as the sources need. An older one can still build and run the bundle. */
export const canRunSources = Number.parseInt(process.versions.node, 10) >= 24;

/** fdatasync, reads of cold segments, zlib and DNS share this pool; libuv's four let one slow disk starve the rest. */
const threadpoolThreads = 8;
/** By default glibc gives each pool thread an arena, and each arena retains freed memory. */
const mallocArenas = 2;

/** Holds one directory per bundle, and the stamp that names the current one. */
export function bundlesDirectory(root) {
  return join(root, "node_modules", ".cache", "varve-bundle");
}

export function bundleStamp(root) {
  return join(bundlesDirectory(root), "stamp.json");
}

/** Hashes the name, size and mtime of every source. The lockfile stands in for the libraries. */
export function sourcesFingerprint(root) {
  const hash = createHash("sha256").update(root);
  for (const path of bundledFiles(root)) {
    // Editors leave dangling symlinks and short-lived files.
    const found = statSync(join(root, path), { throwIfNoEntry: false });
    if (found !== undefined) hash.update(`\0${path} ${found.size} ${found.mtimeMs}`);
  }
  return hash.digest("hex").slice(0, 32);
}

function bundledFiles(root) {
  const files = existsSync(join(root, "pnpm-lock.yaml")) ? ["pnpm-lock.yaml"] : [];
  for (const folder of ["scripts", "examples/demo", ...packageDirectories(root).map((path) => `${path}/src`)]) {
    if (!existsSync(join(root, folder))) continue;
    for (const path of readdirSync(join(root, folder), { recursive: true })) {
      if (/\.(tsx?|mjs|css|html|svg)$/.test(path)) files.push(`${folder}/${path}`);
    }
  }
  return files.sort();
}

/** Records the bundle for these sources. Without `folder`, records that bundling failed. */
export function stampBundle(root, fingerprint, folder) {
  const path = bundleStamp(root);
  mkdirSync(bundlesDirectory(root), { recursive: true });
  writeFileSync(`${path}.new`, JSON.stringify({ fingerprint, folder }));
  renameSync(`${path}.new`, path);
}

/**
 * @param command a key of `bundledSources`.
 * @returns a `Program`; see program.d.mts.
 */
export function programOf(root, command) {
  const stamp = readStamp(root);
  const isFresh = stamp?.fingerprint === sourcesFingerprint(root);
  // A stamp without `folder` means that bundling failed for these sources.
  if (!isFresh || stamp.folder === undefined)
    return { isFresh, args: [join(root, bundledSources[command])], environment: environmentOf(root) };
  const folder = join(bundlesDirectory(root), stamp.folder);
  return {
    isFresh,
    args: [join(folder, `${command}.cjs`)],
    environment: { ...environmentOf(root), ...compileCacheIn(folder) },
  };
}

/** Like `programOf`, but rebuilds a stale bundle first. */
export function freshProgramOf(root, command) {
  const found = programOf(root, command);
  if (found.isFresh) return found;
  execFileSync(process.execPath, [join(root, "scripts", "warm.ts")], { stdio: "ignore" });
  return programOf(root, command);
}

/** Default environment variables for all commands. */
export function environmentOf(root) {
  return {
    UV_THREADPOOL_SIZE: String(threadpoolThreads),
    MALLOC_ARENA_MAX: String(mallocArenas),
    NODE_COMPILE_CACHE: join(root, "node_modules", ".cache", "varve-compile"),
  };
}

/** Keeps the compile cache inside the bundle's directory, so that both are deleted together. */
export function compileCacheIn(bundleDirectory) {
  return { NODE_COMPILE_CACHE: join(bundleDirectory, "compiled") };
}

function readStamp(root) {
  try {
    return JSON.parse(readFileSync(bundleStamp(root), "utf8"));
  } catch {
    return undefined;
  }
}
