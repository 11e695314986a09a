// Compiles the page in memory. Plain JavaScript, because an install from git runs it below
// node_modules on the user's Node. Bundles replace this module with its result.

import { readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { rolldown } from "rolldown";

const page = join(import.meta.dirname, "page");
const entry = "./page/main.tsx";
const libraries = ["preact", "uplot"];

const read = (...path) => readFileSync(join(...path), "utf8");
const directoryOf = (library) => dirname(createRequire(import.meta.url).resolve(`${library}/package.json`));

export async function buildConsole() {
  const styles = readdirSync(join(page, "styles")).filter((name) => name.endsWith(".css"));
  const sheets = [
    read(directoryOf("uplot"), "dist", "uPlot.min.css"),
    ...styles.sort().map((name) => read(page, "styles", name)),
  ];
  const licenses = libraries.map((library) => `/*! ${library}\n\n${read(directoryOf(library), "LICENSE")}*/\n`);
  return {
    "index.html": read(page, "index.html"),
    "console.js": licenses.join("") + (await compileScript()),
    "console.css": sheets.join("\n"),
    "icon.svg": read(page, "icon.svg"),
  };
}

async function compileScript() {
  const build = await rolldown({
    cwd: import.meta.dirname,
    input: entry,
    platform: "browser",
    // An install from git lacks this package's tsconfig.json, and the links between the packages. The page
    // takes only the units from the model.
    tsconfig: false,
    resolve: { alias: { "@varve/model": join(import.meta.dirname, "../../../base/model/src/config/units.ts") } },
    transform: { target: "es2022", jsx: { runtime: "automatic", importSource: "preact" } },
    onLog: (level, log, handle) => handle(log.code === "UNRESOLVED_IMPORT" ? "error" : level, log),
  });
  try {
    const { output } = await build.generate({ format: "esm", minify: true, comments: false });
    return output[0].code;
  } finally {
    await build.close();
  }
}
