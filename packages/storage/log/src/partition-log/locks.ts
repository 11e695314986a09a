// Serializes changes to a log. Each end has its own mutex, so retention does not block appends.

export class LogLocks {
  /**
   * The mutex for changes to the log's end, such as a roll or a truncation. Appends are allowed only while it is
   * free.
   */
  readonly end: Mutex = new Mutex();
  /** The mutex for changes to the log's start, such as deleting old segments. */
  readonly start: Mutex = new Mutex();

  /** Runs `change` while holding the mutexes for both the log's start and its end. */
  both<Value>(change: () => Promise<Value>): Promise<Value> {
    return this.end.run(() => this.start.run(change));
  }
}

export class Mutex {
  #last: Promise<void> = Promise.resolve();
  #waiting = 0;

  /** Whether no change is running or queued. */
  get isFree(): boolean {
    return this.#waiting === 0;
  }

  /** Runs `change` after all earlier ones have finished. */
  async run<Value>(change: () => Promise<Value>): Promise<Value> {
    this.#waiting++;
    const before = this.#last;
    let done = () => {};
    this.#last = new Promise<void>((resolve) => {
      done = resolve;
    });
    await before;
    try {
      return await change();
    } finally {
      this.#waiting--;
      done();
    }
  }

  /** Resolves when the changes queued so far have finished. */
  released(): Promise<void> {
    return this.#last;
  }
}
