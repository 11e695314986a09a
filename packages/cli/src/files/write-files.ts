// Writes keys, passwords and profiles, so that a reader never sees a partial or exposed file.

import { randomBytes } from "node:crypto";
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import process from "node:process";
import { retryWhileHeld } from "@varve/runtime/node";
import { CommandError } from "../failures/failure.ts";

export interface NewFile {
  readonly path: string;
  readonly text: string;
  /** Whether everyone may read the file: mode 0644 instead of 0600. */
  readonly isPublic?: boolean;
  /** Keeps the owner and group read permission of a replaced file, so that a server can still read it. */
  readonly keepsReaders?: boolean;
}

/**
 * Writes all files under temporary names, then renames them in order, so a full disk replaces
 * none. Missing directories are created with mode 0700. Windows ignores these modes, and
 * gives each file its directory's access list.
 * @throws {CommandError}
 */
export async function writeFiles(files: readonly NewFile[]): Promise<void> {
  const staged: (readonly [temporary: string, target: string])[] = [];
  let current = "";
  try {
    for (const { path, text, isPublic, keepsReaders } of files) {
      current = path;
      mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
      const isReplaced = existsSync(path);
      const target = isReplaced ? realpathSync(path) : path;
      if (isReplaced && !statSync(target).isFile()) throw new Error("it is not a regular file");
      const temporary = join(dirname(target), `.${basename(target)}.${randomBytes(4).toString("hex")}`);
      staged.push([temporary, target]);
      writeFileSync(temporary, text, { flag: "wx", mode: isPublic ? 0o644 : 0o600, flush: true });
      if (isReplaced && keepsReaders) copyReaders(target, temporary);
    }
    for (const [temporary, target] of staged) await retryWhileHeld(async () => renameSync(temporary, target));
  } catch (error) {
    for (const [temporary] of staged) rmSync(temporary, { force: true });
    const { code, message } = error as NodeJS.ErrnoException;
    const reason = code === "EEXIST" ? "its directory is a file" : message.replace(/^E[A-Z]+: ([^,]*).*/s, "$1");
    throw new CommandError(code === "EACCES" ? "denied" : "failed", `cannot write ${current}: ${reason}`);
  }
}

function copyReaders(from: string, to: string): void {
  const { uid, gid, mode } = statSync(from);
  const isRoot = process.getuid?.() === 0;
  if (!isRoot && process.getgroups?.().includes(gid) !== true) return;
  chownSync(to, isRoot ? uid : -1, gid);
  chmodSync(to, statSync(to).mode | (mode & 0o040));
}
