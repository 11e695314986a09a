// Classifies disk errors as transient or fatal. After a fatal one, the state on disk is unknown.

import { DiskError } from "@varve/runtime";

/** Whether the failed operation lost no data and may succeed on retry. */
export function isTransient(error: unknown): error is DiskError {
  return (
    error instanceof DiskError &&
    (error.kind === "no-space" || error.kind === "too-many-files" || error.kind === "unreadable")
  );
}

/**
 * Waits for all tasks despite transient errors, but rethrows a fatal error at once. A failed fsync
 * marks unwritten pages clean, so the store must fail before a concurrent fsync reports success.
 * @throws the first fatal error; otherwise a transient one, preferring no-space.
 */
export async function settleUnlessFatal(tasks: readonly Promise<unknown>[]): Promise<void> {
  const transientErrors: DiskError[] = [];
  await Promise.all(
    tasks.map((task) =>
      task.catch((error: unknown) => {
        if (!isTransient(error)) throw error;
        transientErrors.push(error);
      }),
    ),
  );
  if (transientErrors.length > 0) throw transientErrors.find(({ kind }) => kind === "no-space") ?? transientErrors[0]!;
}
