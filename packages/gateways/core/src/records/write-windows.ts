// Limits the bytes that one caller has in the shared producer for a topic, so that it cannot hold up other
// callers.

/** A produce request waits while its caller has this many bytes in flight for the topic. */
const windowBytes = 16_777_216;

interface Window {
  bytes: number;
  /**
   * The produce requests that wait for their caller's bytes in flight to the topic to fall below the limit, oldest
   * first.
   */
  readonly waiting: Set<() => void>;
}

export class WriteWindows {
  readonly #windows = new Map<string, Window>();

  /**
   * Waits until the caller (`holder`) has less than `windowBytes` in flight to the topic, and then counts `bytes`
   * as in flight. Requests proceed in the order of the calls. The wait always ends, since records in flight time
   * out.
   * @returns a function to call once, when the request's records are stored or have failed.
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
