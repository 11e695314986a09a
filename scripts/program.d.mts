// Types of program.mjs, which is plain JavaScript because the launcher runs it on the machine's own Node.

export const canRunSources: boolean;

export type BundledCommand = "start" | "demo-worker" | "demo-counter" | "varve";

export interface Program {
  /** False if no bundle has been attempted since the sources last changed. */
  readonly isFresh: boolean;
  /** Node arguments that precede the command's own. */
  readonly args: readonly string[];
  /** Defaults; variables that are already set take precedence. */
  readonly environment: Readonly<Record<string, string>>;
}

export const bundledSources: Readonly<Record<BundledCommand, string>>;
export function bundlesDirectory(root: string): string;
export function bundleStamp(root: string): string;
export function sourcesFingerprint(root: string): string;
export function stampBundle(root: string, fingerprint: string, directory?: string): void;
export function programOf(root: string, command: BundledCommand): Program;
export function freshProgramOf(root: string, command: BundledCommand): Program;
export function environmentOf(root: string): Readonly<Record<string, string>>;
export function compileCacheIn(bundleDirectory: string): Readonly<Record<string, string>>;
