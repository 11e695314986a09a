// Resolves the paths of a simulated disk by the rules of its file system.

import { InvariantError } from "@varve/model";
import { DiskError } from "@varve/runtime";
import { Directory } from "./directory.ts";
import { type FileSystem, isForbiddenOnWindows } from "./file-system.ts";

export interface ResolvedPath {
  readonly directory: Directory;
  /** The base name, in the case of the existing entry if there is one. */
  readonly name: string;
}

/**
 * Splits a path into its parent directory and base name.
 * @throws {DiskError} not-found if the parent is missing.
 */
export function resolvePath(root: Directory, path: string, fileSystem: FileSystem): ResolvedPath {
  const names = namesOf(path, fileSystem);
  const baseName = names.pop()!;
  let directory = root;
  for (const name of names) {
    const entry = directory.get(storedName(directory, name, fileSystem));
    if (!(entry instanceof Directory)) throw new DiskError("not-found", path, "no such directory");
    directory = entry;
  }
  return { directory, name: storedName(directory, baseName, fileSystem) };
}

function storedName(directory: Directory, name: string, fileSystem: FileSystem): string {
  if (fileSystem === "posix" || directory.get(name) !== undefined) return name;
  const folded = name.toLowerCase();
  return directory.names().find((stored) => stored.toLowerCase() === folded) ?? name;
}

function namesOf(path: string, fileSystem: FileSystem): string[] {
  const names = path.split("/");
  for (const name of names) {
    if (name === "" || name === "." || name === ".." || name.includes("\0"))
      throw new InvariantError(`${JSON.stringify(path)} is not a path below the data directory`);
  }
  // A DiskError would pass for an injected fault.
  if (fileSystem.startsWith("windows") && names.some(isForbiddenOnWindows))
    throw new InvariantError(`Windows forbids the path ${JSON.stringify(path)}`);
  return names;
}
