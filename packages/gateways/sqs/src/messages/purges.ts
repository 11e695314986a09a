// Remembers the last purge of each FIFO queue for as long as it can void a deduplication id.

import type { CatalogApi } from "@varve/api";
import { sqsDeduplicationMs } from "../limits.ts";
import type { SqsPorts } from "../ports.ts";
import type { Queue } from "../queues/definition.ts";
import { type Expiring, ExpiringTable } from "./expiring-table.ts";

/** The stored record of a queue's purge. Its value has each partition's end at that time. */
export type Purge = Expiring<readonly number[]>;

export class Purges {
  readonly #ports: SqsPorts;
  readonly #purges: ExpiringTable<readonly number[]>;

  constructor(catalog: CatalogApi, ports: SqsPorts) {
    this.#ports = ports;
    this.#purges = new ExpiringTable(catalog, ports, "sqs.purges");
  }

  /** Reads a queue's last recorded purge, linearizably. */
  last(queueId: string, signal: AbortSignal): Promise<Purge | undefined> {
    return this.#purges.get(this.#purges.keyOf(queueId), signal);
  }

  async record(queue: Queue, ends: readonly number[], signal: AbortSignal): Promise<void> {
    const key = this.#purges.keyOf(queue.id);
    const expiresAtMs = Math.ceil(this.#ports.clock.wallMs()) + sqsDeduplicationMs;
    for (let current: Purge | undefined; ;) {
      // A concurrent purge may have seen later ends.
      const length = Math.max(ends.length, current?.value.length ?? 0);
      const value = Array.from({ length }, (_, at) => Math.max(ends[at] ?? 0, current?.value[at] ?? 0));
      current = await this.#purges.put({ key, value, expiresAtMs, version: current?.version ?? 0 }, signal);
      if (current?.value === value) return;
    }
  }
}
