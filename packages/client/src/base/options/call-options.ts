// The options that every cancellable SDK call accepts.

export interface CallOptions {
  /** Aborts the call. A change that was already sent may still take effect. */
  readonly signal?: AbortSignal | undefined;
}
