// Waits for other programs to close a file. Windows cannot rename or remove a file while a virus
// scanner, an indexer or a backup tool holds it open.

/**
 * How long a file operation is retried on Windows while another program may have the file open. A missing
 * permission has the same error codes, and so fails only after this time.
 */
const heldMsMax = 30_000;
const backoffMsMin = 10;
const backoffMsMax = 500;
/** Node's codes for ERROR_ACCESS_DENIED, ERROR_SHARING_VIOLATION and ERROR_LOCK_VIOLATION. */
const heldCodes: readonly string[] = ["EPERM", "EACCES", "EBUSY"];

function hasHeldCode(error: unknown): boolean {
  return heldCodes.includes((error as NodeJS.ErrnoException).code ?? "");
}

/**
 * Runs a file operation. On Windows, repeats it for up to 30 s while another program may be holding the file.
 * @param mayBeHeld recognises such a failure, if the operation does not throw Node's errors.
 */
export function retryWhileHeld<Value>(
  call: () => Promise<Value>,
  mayBeHeld: (error: unknown) => boolean = hasHeldCode,
): Promise<Value> {
  return process.platform === "win32" ? retry(call, mayBeHeld) : call();
}

async function retry<Value>(call: () => Promise<Value>, mayBeHeld: (error: unknown) => boolean): Promise<Value> {
  const deadlineMs = performance.now() + heldMsMax;
  for (let backoffMs = backoffMsMin; ; backoffMs = Math.min(2 * backoffMs, backoffMsMax)) {
    try {
      return await call();
    } catch (error) {
      if (!mayBeHeld(error) || performance.now() >= deadlineMs) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, backoffMs));
  }
}
