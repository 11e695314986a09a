// Limits how much of one caller is queued for a topic in the shared producer, ahead of the others.

/** A produce request waits while its caller has this many bytes in flight for the topic. */
const windowBytes = 16_777_216;

interface Window {
  bytes: number;
  /** The requests that wait for capacity in this window, oldest first. */
  readonly waiting: Set<() => void>;
}

export class WriteWindows {
  readonly #windows = new Map<string, Window>();

  /**
   * Admits requests in the order of the calls. The wait ends, since records in flight time out.
   * @returns a function to call once, when the request's records have settled.
   */
  enter(holder: string, topic: string, bytes: number): Promise<() => void> {
    const key = `${topic} ${holder}`;
    const window = this.#windows.get(key) ?? { bytes: 0, waiting: new Set() };
    this.#windows.set(key, window);
    return new Promise((resolve) => {
      window.waiting.add(() => {
        window.bytes += bytes;
        resolve(() => {
          window.bytes -= bytes;
          admit(window);
          if (window.bytes === 0 && this.#windows.get(key) === window) this.#windows.delete(key);
        });
      });
      admit(window);
    });
  }
}

function admit(window: Window): void {
  for (const start of window.waiting) {
    if (window.bytes >= windowBytes) return;
    window.waiting.delete(start);
    start();
  }
}
