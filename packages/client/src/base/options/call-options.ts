// The options that every cancellable SDK call accepts.

export interface CallOptions {
  readonly signal?: AbortSignal | undefined;
}
