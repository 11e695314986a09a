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

/**
 * Whether node:http reads its port in native code, as Bun's does. That bypasses the listeners of "connection",
 * and its idle timeout also ends streams that are in use.
 */
export function hasNativeHttpServer(): boolean {
  return process.versions.bun !== undefined;
}

/** The paths that the running bundle may have. Bun's bundler fixes a module's own path at that of the build. */
export function bundlePaths(): readonly string[] {
  return [...process.argv.slice(1, 2), ...(process.versions.bun === undefined ? [] : [process.execPath])];
}

/** What to try first when a native package does not load, if the runtime may be the cause. */
export function nativeCodeHint(): string {
  // The sources of a compiled Bun executable lie in a virtual directory.
  if (/\$bunfs|~BUN/.test(process.argv[1] ?? "")) return "build it with --compile-autoload-package-json, and ";
  return process.versions.deno === undefined ? "" : "give Deno --allow-ffi, --allow-read and --allow-sys, or ";
}
