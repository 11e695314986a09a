// The replay's ports on Node's file system and `fetch`.

import { existsSync, statSync } from "node:fs";
import { link } from "node:fs/promises";
import { basename, dirname, resolve } from "node:path";
import { explainHttpsFailure, nodeDisk } from "@varve/runtime/node";
import type { ReplayPorts } from "../context.ts";
import { ReplayError } from "../error.ts";

export const nodePorts: ReplayPorts = {
  findDirectory: (path) => (existsSync(path) && statSync(path).isDirectory() ? nodeDisk(path) : undefined),
  listDirectory: async (path) => (existsSync(path) ? nodeDisk(path).list("") : []),
  makeDirectory(relative) {
    const path = resolve(relative);
    const disk = nodeDisk(relative);
    const hardLinks = {
      add: (existing: string, name: string) => link(resolve(path, existing), resolve(path, name)),
      remove: (name: string) => disk.unlink(name),
    };
    return Object.assign(disk, { hardLinks });
  },
  locateFile(relative) {
    const path = resolve(relative);
    const parent = dirname(path);
    if (!existsSync(parent) || !statSync(parent).isDirectory())
      throw new ReplayError("invalid", `there is no directory ${parent}`);
    if (existsSync(path) && !statSync(path).isFile()) throw new ReplayError("invalid", `${path} is not a regular file`);
    return { path, directory: nodeDisk(parent), name: basename(path) };
  },
  fetch: (url, request) => fetch(url, request).catch(explainFailure),
};

/** Rethrows an error of `fetch`, with a cause in plain words instead of OpenSSL's. */
function explainFailure(error: Error): never {
  const explanation = error.cause instanceof Error ? explainHttpsFailure(error.cause) : undefined;
  if (explanation === undefined) throw error;
  throw new Error(explanation);
}
