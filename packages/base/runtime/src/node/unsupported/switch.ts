// The switch for this directory, which holds everything that Varve asks of Node beyond its supported
// API. docs/internals/node-internals.md lists each use with its probe, its fallback and its gain.

import process from "node:process";

/**
 * The environment variable that stops Varve from using Node's unsupported APIs. `true` turns every use off, and a
 * comma-separated list of `internalNames` only those.
 */
export const internalsVariable = "VARVE_DISABLE_NODE_INTERNALS";

export const internalNames = [
  "buffer-collector",
  "direct-reads",
  "heap-growth",
  "incremental-collection",
  "malloc-trim",
  "partial-trust",
  "pretenuring",
  "read-buffers",
  "socket-descriptor",
  "system-calls",
  "tls-parent",
  "windows-lock",
  "write-queue",
  "young-padding",
  "zlib-pieces",
] as const;

export type InternalName = (typeof internalNames)[number];

/**
 * Lists the uses of Node's internals that a value of VARVE_DISABLE_NODE_INTERNALS turns off. A misspelt name turns
 * all off, which is the safe side.
 */
export function disabledBy(value = ""): readonly string[] {
  if (value === "" || value === "false") return [];
  const names = value.split(",");
  return names.every((name) => internalNames.includes(name as InternalName)) ? names : internalNames;
}

let disabled: readonly string[] | undefined;

/**
 * Whether VARVE_DISABLE_NODE_INTERNALS turns off the named use of Node's internals. The variable is read once, so
 * the result never changes.
 */
export function isDisabled(name: InternalName): boolean {
  disabled ??= disabledBy(process.env[internalsVariable]);
  return disabled.includes(name);
}
