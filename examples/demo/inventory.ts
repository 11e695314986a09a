// The demo's input: streams the path, size and SHA-256 of the files of installed npm packages.

import { createHash, hash } from "node:crypto";
import { createReadStream } from "node:fs";
import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";

export interface InventoryEntry {
  /** `name@version` of the package. */
  readonly key: string;
  /** JSON with path, size and sha256. */
  readonly value: string;
  /** The file's size. */
  readonly bytes: number;
}

/** Larger files are hashed as a stream. */
const wholeFileBytesMax = 1_048_576;
/** Number of files hashed concurrently. Output order is preserved. */
const filesAhead = 16;
/** No further package is begun after this many files, so that the demo's length does not follow the dependencies. */
const filesTarget = 10_000;

interface PackageFile {
  readonly key: string;
  readonly path: string;
}

/**
 * Yields entries sorted by package and path.
 * @param modules a pnpm `node_modules` directory.
 */
export async function* inventory(modules: string): AsyncGenerator<InventoryEntry> {
  const ahead: Promise<InventoryEntry>[] = [];
  try {
    for await (const file of packageFiles(join(modules, ".pnpm"))) {
      ahead.push(entryOf(modules, file));
      if (ahead.length === filesAhead) yield await ahead.shift()!;
    }
    while (ahead.length > 0) yield await ahead.shift()!;
  } finally {
    await Promise.allSettled(ahead);
  }
}

async function* packageFiles(store: string): AsyncGenerator<PackageFile> {
  let files = 0;
  for (const name of (await readdir(store)).sort()) {
    if (files >= filesTarget) return;
    // Skip entries that are not packages, such as pnpm's directory of symlinks.
    if (!/.@/.test(name)) continue;
    // `@grpc+grpc-js@1.14.7(peer@1.0.0)` or with `_` before the peers.
    const key = name.replace(/[(_].*$/, "").replace("+", "/");
    for await (const path of filesBelow(join(store, name))) {
      files += 1;
      yield { key, path };
    }
  }
}

/** Skips symlinks, which point to other packages. */
async function* filesBelow(directory: string): AsyncGenerator<string> {
  const entries = await readdir(directory, { withFileTypes: true });
  entries.sort((one, other) => (one.name < other.name ? -1 : 1));
  for (const entry of entries) {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) yield* filesBelow(path);
    else if (entry.isFile()) yield path;
  }
}

async function entryOf(modules: string, { key, path }: PackageFile): Promise<InventoryEntry> {
  const { size } = await stat(path);
  const sha256 = size > wholeFileBytesMax ? await hashStream(path) : hash("sha256", await readFile(path), "hex");
  return { key, value: JSON.stringify({ path: path.slice(modules.length + 1), size, sha256 }), bytes: size };
}

export async function hashStream(path: string): Promise<string> {
  const sum = createHash("sha256");
  for await (const chunk of createReadStream(path, { highWaterMark: wholeFileBytesMax })) sum.update(chunk as Buffer);
  return sum.digest("hex");
}
