// Maps Node's file system errors to `DiskError`.

import { DiskError, type DiskErrorKind } from "../disk.ts";

const kinds: Readonly<Record<string, DiskErrorKind>> = {
  ENOENT: "not-found",
  ENOTDIR: "not-found",
  EEXIST: "exists",
  ENOSPC: "no-space",
  EDQUOT: "no-space",
  EMFILE: "too-many-files",
  ENFILE: "too-many-files",
  ENOTEMPTY: "not-empty",
};

/**
 * Converts a failed fsync to a `DiskError`. Its kind is always `io`, even for ENOSPC, which some file systems
 * detect only at writeback. The kernel then marks the pages clean, so a successful retry proves nothing.
 */
export function syncError(error: unknown, path: string): DiskError {
  return new DiskError("io", path, `cannot sync: ${error instanceof Error ? error.message : String(error)}`, {
    cause: error,
    wantsRoom: kindOf(error) === "no-space",
  });
}

/** Converts a failed read, usually of a bad sector, to a `DiskError`. */
export function readError(error: unknown, path: string, position: number): DiskError {
  return new DiskError(
    "unreadable",
    path,
    `cannot read at byte ${position}: ${error instanceof Error ? error.message : String(error)}`,
    {
      cause: error,
    },
  );
}

/**
 * Converts an error of node:fs to a `DiskError`.
 * @param action completes "cannot <action>".
 * @param path as passed by the caller.
 */
export function diskError(error: unknown, path: string, action: string, isOfDirectory = false): DiskError {
  if (error instanceof DiskError) return error;
  const kind = kindOf(error);
  const advice =
    kind === "too-many-files"
      ? "; raise the open file limit (ulimit -n, or LimitNOFILE under systemd), or lower the connections setting"
      : "";
  return new DiskError(
    kind,
    path,
    `cannot ${action}: ${error instanceof Error ? error.message : String(error)}${advice}`,
    {
      isOfDirectory,
      cause: error,
    },
  );
}

function kindOf(error: unknown): DiskErrorKind {
  return kinds[error instanceof Error && "code" in error ? String(error.code) : ""] ?? "io";
}
