// Disk faults that last until a test ends them: slow fsyncs, and fsyncs or reads that hang.

/**
 * A kind of disk operation that a fault can block. "sync" includes the fsync of a directory and a key-value
 * store's write. "read" excludes cached metadata.
 */
export type DeviceOperation = "sync" | "read";

export class DiskDegradation {
  /** The extra milliseconds that each fsync of the simulated disk takes. */
  syncDelayMs = 0;
  readonly #blocked = new Map<DeviceOperation, (() => void)[]>();

  /** Makes these operations hang until `unblock`, including those in flight. */
  block(operation: DeviceOperation): void {
    if (!this.#blocked.has(operation)) this.#blocked.set(operation, []);
  }

  unblock(operation: DeviceOperation): void {
    const waiting = this.#blocked.get(operation) ?? [];
    this.#blocked.delete(operation);
    for (const resume of waiting) resume();
  }

  /** Returns whether this kind of disk operation is blocked. If so, `unblock` will call `resume`. */
  holds(operation: DeviceOperation, resume: () => void): boolean {
    const waiting = this.#blocked.get(operation);
    waiting?.push(resume);
    return waiting !== undefined;
  }
}
