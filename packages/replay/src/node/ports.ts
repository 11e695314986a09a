// The replay's ports on Node's file system and `fetch`.

import { existsSync, statSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import { nodeDisk } from "@varve/runtime/node";
import type { ReplayPorts } from "../context.ts";
import { ReplayError } from "../error.ts";
import { exchange } from "./exchange.ts";

export const nodePorts: ReplayPorts = {
  findDirectory: (path) => (existsSync(path) ? nodeDisk(path) : undefined),
  listDirectory: async (path) => (existsSync(path) ? nodeDisk(path).list("") : []),
  makeDirectory(relative) {
    const path = resolve(relative);
    const disk = nodeDisk(relative);
    return Object.assign(disk, { exchange: (from: string, to: string) => exchange(disk, path, from, to) });
  },
  locateFile(relative) {
    const path = resolve(relative);
    const parent = dirname(path);
    if (!existsSync(parent) || !statSync(parent).isDirectory())
      throw new ReplayError("invalid", `there is no directory ${parent}`);
    if (existsSync(path) && !statSync(path).isFile()) throw new ReplayError("invalid", `${path} is not a regular file`);
    return { path, directory: nodeDisk(parent), name: basename(path) };
  },
  fetch: (url, request) => fetch(url, request),
};
