// Remembers purges and deletions of queues for the minute in which AWS rejects another purge, or the queue's name.

import type { CatalogApi } from "@varve/api";
import { failureOf } from "@varve/model";
import { sqsCooldownMs } from "../limits.ts";
import { ExpiringTable } from "../messages/expiring-table.ts";
import type { SqsPorts } from "../ports.ts";

export type Cooldown = readonly ["purge", queueId: string] | readonly ["delete", queueName: string];

/** Tracks the waiting periods that AWS enforces after some actions, such as between two purges of a queue. */
export class Cooldowns {
  readonly #ports: SqsPorts;
  readonly #table: ExpiringTable<true>;

  constructor(catalog: CatalogApi, ports: SqsPorts) {
    this.#ports = ports;
    this.#table = new ExpiringTable(catalog, ports, "sqs.cooldowns");
  }

  async isActive(cooldown: Cooldown, signal: AbortSignal): Promise<boolean> {
    const entry = await this.#table.get(this.#table.keyOf(...cooldown), signal);
    return entry !== undefined && this.#table.isLive(entry);
  }

  /**
   * Starts a cooldown. Call it after the action, so that a failed one can be retried. It ignores a failure, since
   * the action is done.
   */
  async start(cooldown: Cooldown, signal: AbortSignal): Promise<void> {
    await this.#put(this.#table.keyOf(...cooldown), signal).catch(failureOf);
  }

  async #put(key: string, signal: AbortSignal): Promise<void> {
    const version = (await this.#table.get(key, signal))?.version ?? 0;
    const expiresAtMs = Math.ceil(this.#ports.clock.wallMs()) + sqsCooldownMs;
    await this.#table.put({ key, value: true, expiresAtMs, version }, signal);
  }
}
