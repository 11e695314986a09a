// Catches the errors that would end the process, in the same way on Node, Bun and Deno.

import { isNode } from "./engine.ts";

/** Calls `handle` for each uncaught exception and unhandled rejection. Only an entry point may call this. */
export function onUncaughtError(handle: (error: Error) => void): void {
  process.on("uncaughtException", (error) => handle(error));
  // Node raises an unhandled rejection as an uncaught exception, unless its flags say otherwise. Bun does not.
  if (isNode()) return;
  process.on("unhandledRejection", (reason) => handle(reason instanceof Error ? reason : new Error(String(reason))));
}
