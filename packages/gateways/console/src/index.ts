// The web console as static files. The page's sources are in ./page. See docs/console.md.

import type { ConsoleFiles } from "./build.mjs";

export type { ConsoleFiles };

/**
 * Loads the web console's files. A bundle or package has them prebuilt; when run from the sources, this compiles
 * them.
 */
export async function loadConsole(): Promise<ConsoleFiles> {
  const { buildConsole } = await import("./build.mjs");
  return buildConsole();
}
