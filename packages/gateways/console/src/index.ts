// The web console as static files. The page's sources are in ./page. See docs/console.md.

import type { ConsoleFiles } from "./build.mjs";

export type { ConsoleFiles };

/** A bundle or package holds the files ready-made. Run from the sources, this compiles them. */
export async function loadConsole(): Promise<ConsoleFiles> {
  const { buildConsole } = await import("./build.mjs");
  return buildConsole();
}
