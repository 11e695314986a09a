// Tells Node from the runtimes that imitate it.

/**
 * Whether this process is Node itself. Bun and Deno report a Node version too, but have their own
 * sockets, buffers and heap settings, so the optimizations that rely on Node's internals are off there.
 */
export function isNode(): boolean {
  return process.versions.bun === undefined && process.versions.deno === undefined;
}

/** Whether node:http2 can serve connections. Deno 2.9 uses freed memory when a server's session closes. */
export function canServeHttp2(): boolean {
  return process.versions.deno === undefined;
}
