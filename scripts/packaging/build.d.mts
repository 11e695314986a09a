// Types of build.mjs.

import type { OutputChunk, RolldownOptions } from "rolldown";

export interface PackageSource {
  /** Of the workspace package, relative to the repository. */
  readonly directory: string;
  readonly kind: "library" | "command";
  /** Our packages that stay dependencies, so that the application and this package share their classes. */
  readonly shares: readonly string[];
  /** Further entries, each `src/NAME/index.ts`. */
  readonly subpaths?: readonly string[];
}

export const inlinedLibraries: readonly string[];
export function inputOptions(source: PackageSource): RolldownOptions;
/** Writes `index.cjs` for a library or `main.cjs` for the command, and their chunks. */
export function buildPackage(source: PackageSource, outputDirectory: string): Promise<readonly OutputChunk[]>;
