// Maps the replay library's errors to exit codes and advice in terms of flags.

import { ClusterError, hasCode } from "@varve/model";
import { ReplayError, type ReplayErrorKind } from "@varve/replay";
import { DiskError } from "@varve/runtime";
import type { FlagValues } from "../../definition/flags.ts";
import { type Exit, exitOf } from "../../failures/exit-codes.ts";
import { CommandError } from "../../failures/failure.ts";
import type { PlanFlags } from "./flags.ts";

const outcomes: Readonly<Record<ReplayErrorKind, readonly [exit: Exit, help?: string]>> = {
  invalid: ["usage"],
  "not-found": ["notFound"],
  expired: ["failed", "Add --skip-expired to continue with the records that are left."],
  locked: ["failed", "Wait for it to finish, or stop it and run this command again."],
  stale: ["failed", "`varve replay run --restart` starts the replay over."],
  "outdated-plan": ["failed", "Nothing was written. `varve replay plan` makes a new plan."],
  exists: ["failed", "Choose another file, or add --overwrite to replace it."],
  rejected: [
    "partial",
    "Fix the cause, and resume. Another --where or range starts a new replay, which writes the earlier records again.",
  ],
};

export function rethrow(error: unknown): never {
  if (error instanceof DiskError) {
    throw new CommandError("failed", error.message, {
      help: "--state-dir and a target file must be writable and have free space.",
    });
  }
  if (error instanceof ClusterError && error.cause instanceof ReplayError) {
    const [exit, help] = outcomes[error.cause.kind];
    throw new CommandError(exit, error.message, { cause: error, help });
  }
  if (hasCode(error, "CORRUPT_MESSAGE")) {
    const help =
      "`varve cluster health` says what to repair before you repeat the command. " +
      "To leave those records out, select the ranges around them with --partition, --from and --until.";
    throw new CommandError(exitOf(error.code), error.message, { cause: error, help });
  }
  if (!(error instanceof ReplayError)) throw error;
  const [exit, help] = outcomes[error.kind];
  throw new CommandError(exit, error.message, { help });
}

const urlHelp =
  "Fix the cause, and resume; --http-header may change, and --skip-rejected N sets up to N rejected records aside. " +
  "Another URL, even in its query only, another --where or " +
  "another range starts a new replay, which sends the earlier records again. To continue at another URL, " +
  "rename the checkpoint's directory to the one that `varve replay plan` shows for that URL.";

/** Like `rethrow`, with the advice for --to-url if that is the target. */
export function rethrowOfRun(error: unknown, flags: FlagValues<PlanFlags>): never {
  if (!flags["to-url"] || !(error instanceof ReplayError) || error.kind !== "rejected") rethrow(error);
  const message = error.message.replace("the option `attempts`", "--http-attempts");
  throw new CommandError(outcomes.rejected[0], message, { help: urlHelp });
}

/** Rethrows the error that has interrupted a replay, unless running the same command again can resume after it. */
export function throwUnlessResumable(error: unknown): void {
  if (error instanceof ReplayError && (error.kind === "stale" || error.kind === "expired")) throw error;
  if (hasCode(error, "UNKNOWN_TOPIC_ID", "UNKNOWN_TOPIC_OR_PARTITION")) {
    const help = "A replay cannot resume once its source or target has been deleted; --restart starts it over.";
    throw new CommandError(exitOf(error.code), error.message, { cause: error, help });
  }
}
