// Tells Node from the runtimes that imitate it.

/**
 * Whether this process is Node itself. Bun and Deno report a Node version too, but lack some of its
 * V8 flags and heap statistics, so the garbage collector is not tuned there.
 */
export function isNode(): boolean {
  return process.versions.bun === undefined && process.versions.deno === undefined;
}
