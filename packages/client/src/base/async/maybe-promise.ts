// Values that are usually ready at once, so that the common case creates no promise.

export type MaybePromise<T> = T | Promise<T>;

/** Whether a value is a promise. Unlike `instanceof`, this is also true for a promise of another realm or library. */
export function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as PromiseLike<unknown> | undefined)?.then === "function";
}

export function andThen<T, U>(value: MaybePromise<T>, next: (value: T) => MaybePromise<U>): MaybePromise<U> {
  return value instanceof Promise ? value.then(next) : next(value);
}
