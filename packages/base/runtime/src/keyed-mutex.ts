// Runs the tasks of each key one at a time, in the order of the calls.

export class KeyedMutex {
  readonly #last = new Map<string, Promise<void>>();

  run<Result>(key: string, task: () => Promise<Result>): Promise<Result> {
    return this.runAll([key], task);
  }

  /**
   * Runs `task` once the earlier tasks of all `keys` have ended. It queues for all of them at once, so tasks with
   * overlapping keys cannot deadlock.
   */
  runAll<Result>(keys: readonly string[], task: () => Promise<Result>): Promise<Result> {
    const result = Promise.all(keys.map((key) => this.#last.get(key))).then(task);
    const forget = () => {
      for (const key of keys) if (this.#last.get(key) === done) this.#last.delete(key);
    };
    const done: Promise<void> = result.then(forget, forget);
    for (const key of keys) this.#last.set(key, done);
    return result;
  }
}
