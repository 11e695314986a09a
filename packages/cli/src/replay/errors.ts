// Maps the replay library's errors to exit codes and advice in terms of flags.

import { ReplayError, type ReplayErrorKind } from "@varve/replay";
import { DiskError } from "@varve/runtime";
import type { Exit } from "../process/exit-codes.ts";
import { CommandError } from "../process/failure.ts";

const outcomes: Readonly<Record<ReplayErrorKind, readonly [exit: Exit, help?: string]>> = {
  invalid: ["usage"],
  "not-found": ["notFound"],
  expired: ["failed", "Add --skip-expired to continue with the records that are left."],
  locked: ["failed", "Wait for it to finish, or stop it and run this command again."],
  stale: ["failed", "`varve replay run --restart` starts the replay over."],
  exists: ["failed", "Choose another file, or add --overwrite to replace it."],
  rejected: ["partial"],
};

export function rethrow(error: unknown): never {
  if (error instanceof DiskError) {
    throw new CommandError("failed", error.message, {
      help: "--state-dir and a target file must be writable and have free space.",
    });
  }
  if (!(error instanceof ReplayError)) throw error;
  const [exit, help] = outcomes[error.kind];
  throw new CommandError(exit, error.message, help === undefined ? {} : { help });
}
