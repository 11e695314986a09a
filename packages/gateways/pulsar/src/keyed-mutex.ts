// Runs the tasks of each key one at a time.

export class KeyedMutex {
  readonly #last = new Map<string, Promise<unknown>>();

  run<Result>(key: string, task: () => Promise<Result>): Promise<Result> {
    const result = (this.#last.get(key) ?? Promise.resolve()).then(task);
    const forget = () => this.#last.get(key) === done && this.#last.delete(key);
    const done: Promise<unknown> = result.then(forget, forget);
    this.#last.set(key, done);
    return result;
  }
}
