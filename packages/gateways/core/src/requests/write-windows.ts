// Limits the bytes that one caller has in the shared producer for a topic or a partition, so that it cannot hold
// up other callers.

/**
 * The bytes in flight at which a window is full. A caller has one window for a topic and one for each partition, so
 * it can be about twice this far ahead of others in a partition.
 */
const windowBytes = 8_388_608;

interface Window {
  bytes: number;
  /** The produce requests that wait for `bytes` to fall below the limit, oldest first. */
  readonly waiting: Set<() => void>;
}

export class WriteWindows {
  readonly #windows = new Map<string, Window>();

  /** Whether `enter` would wait. */
  isFull(holder: string, name: string): boolean {
    return (this.#windows.get(`${name} ${holder}`)?.bytes ?? 0) >= windowBytes;
  }

  /**
   * Waits until the caller (`holder`) has less than `windowBytes` in its window `name`, and then counts `bytes`
   * as in flight. Requests proceed in the order of the calls. The wait always ends, since records in flight time
   * out.
   * @returns a function to call once, when the request's records are stored or have failed.
   */
  enter(holder: string, name: string, bytes: number): Promise<() => void> {
    const key = `${name} ${holder}`;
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
