// Types of workspace.mjs.

export interface WorkspacePackage {
  readonly directory: string;
  readonly exports: Readonly<Record<string, string>>;
}

export function packageDirectories(root: string): readonly string[];
export function packagesByName(root: string): ReadonlyMap<string, WorkspacePackage>;
