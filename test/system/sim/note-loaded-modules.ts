// An `--import` hook that appends the path of every loaded package module to the file named by
// VARVE_LOADED_MODULES. Forked processes inherit it.

import { appendFileSync } from "node:fs";
import { registerHooks } from "node:module";

const file = process.env.VARVE_LOADED_MODULES;
const loaded = new Set<string>();

registerHooks({
  load(url, context, nextLoad) {
    const path = /\/(packages\/[^/]+(?:\/[^/]+)?\/src\/.+\.ts)$/.exec(url)?.[1];
    if (path !== undefined) loaded.add(path);
    return nextLoad(url, context);
  },
});

process.on("exit", () => {
  if (file !== undefined) appendFileSync(file, [...loaded].map((path) => `${path}\n`).join(""));
});
