// The error for a problem that the user can fix.

/** The kinds of a local cluster's failure. The CLI has an exit code for each. */
export type FailureKind = "failed" | "usage" | "notFound" | "denied";

export class LocalClusterError extends Error {
  override readonly name = "LocalClusterError";
  readonly exit: FailureKind;
  readonly help: string | undefined;

  constructor(exit: FailureKind, message: string, options?: { cause?: unknown; help?: string }) {
    super(message, options);
    this.exit = exit;
    this.help = options?.help;
  }
}
