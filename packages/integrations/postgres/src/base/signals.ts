// Waits that end when a signal aborts.

import { setTimeout } from "node:timers/promises";

/**
 * Waits for `durationMs`.
 * @throws the signal's reason if it aborts first.
 */
export function sleep(durationMs: number, signal: AbortSignal): Promise<void> {
  return setTimeout(durationMs, undefined, { signal }).catch(() => signal.throwIfAborted());
}

/** Shared, since the stack trace of a new error would cost each transaction more than its timers do. */
const disposed = new DOMException("This operation was aborted", "AbortError");

/** An `AbortController` that also aborts with any of its parent signals, and when it is disposed. */
export class Scope extends AbortController implements Disposable {
  readonly #parents: readonly AbortSignal[];
  readonly #follow = (): void => this.abort(this.#parents.find(({ aborted }) => aborted)?.reason);

  constructor(...parents: readonly (AbortSignal | undefined)[]) {
    super();
    this.#parents = parents.filter((parent) => parent !== undefined);
    for (const parent of this.#parents) parent.addEventListener("abort", this.#follow);
    if (this.#parents.some(({ aborted }) => aborted)) this.#follow();
  }

  [Symbol.dispose](): void {
    for (const parent of this.#parents) parent.removeEventListener("abort", this.#follow);
    this.abort(disposed);
  }
}
