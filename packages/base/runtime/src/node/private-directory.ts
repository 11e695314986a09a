// Protects the files of a library that offers no choice of their mode, such as LevelDB.

import { chmod, mkdir } from "node:fs/promises";
import { dirname } from "node:path";

/** Creates a directory that only its owner can enter, or restricts an existing one. Its parents get the usual mode. */
export async function makePrivateDirectory(path: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await mkdir(path, { recursive: true, mode: 0o700 });
  // A directory stays usable if another user owns it, or its file system has no modes.
  await chmod(path, 0o700).catch(() => {});
}
