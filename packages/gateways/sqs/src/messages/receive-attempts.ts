// Remembers what a receive with a ReceiveRequestAttemptId returned, so that a retry on any node gets the
// same messages and receipt handles, and their groups do not wait for the visibility timeout.

import type { CatalogApi } from "@varve/api";
import type { ConsumerRecord } from "@varve/client";
import { type BusCaller, type Gateway, locateRange, type PulledJob, readPage } from "@varve/gateway";
import { sqsDeduplicationMs } from "../limits.ts";
import type { SqsPorts } from "../ports.ts";
import type { Queue, QueueRegistry } from "../queues/definition.ts";
import { ExpiringTable } from "./expiring-table.ts";

type Delivery = readonly [partition: number, offset: number, deliveryCount: number, receipt: string];

export interface Attempt {
  readonly id: string;
  readonly caller: BusCaller;
  readonly queue: Queue;
  readonly lockMs: number;
  readonly signal: AbortSignal;
}

export class ReceiveAttempts {
  readonly #gateway: Pick<Gateway, "acquire">;
  readonly #queues: QueueRegistry;
  readonly #ports: SqsPorts;
  readonly #attempts: ExpiringTable<readonly Delivery[]>;

  constructor(gateway: Pick<Gateway, "acquire">, catalog: CatalogApi, queues: QueueRegistry, ports: SqsPorts) {
    this.#gateway = gateway;
    this.#queues = queues;
    this.#ports = ports;
    this.#attempts = new ExpiringTable(catalog, ports, "sqs.receive-attempts");
  }

  /**
   * Serves a FIFO receive with an attempt id. It returns the earlier attempt's messages if all are still in
   * flight, and calls `receive` if not.
   */
  async run(attempt: Attempt, receive: () => Promise<readonly PulledJob[]>): Promise<readonly PulledJob[]> {
    const { id, caller, queue, signal } = attempt;
    const key = this.#attempts.keyOf(queue.id, id, encodeURIComponent(caller.session.principal.user));
    const earlier = await this.#attempts.get(key, signal);
    const repeated = earlier && this.#attempts.isLive(earlier) ? await this.#repeat(attempt, earlier.value) : undefined;
    if (repeated !== undefined) return repeated;
    const jobs = await receive();
    if (jobs.length === 0) return jobs;
    await this.#attempts.tryPut({
      key,
      value: jobs.map(({ record, deliveryCount, receipt }) => [
        record.partition,
        record.offset,
        deliveryCount,
        receipt,
      ]),
      expiresAtMs: Math.ceil(this.#ports.clock.wallMs()) + sqsDeduplicationMs,
      version: earlier?.version ?? 0,
    });
    return jobs;
  }

  async #repeat(attempt: Attempt, deliveries: readonly Delivery[]): Promise<PulledJob[] | undefined> {
    const { caller, queue, lockMs, signal } = attempt;
    const receipts = deliveries.map(([, , , receipt]) => receipt);
    const results = await this.#queues.settle(caller, queue, receipts, { kind: "renew", lockMs });
    for (const result of results) if (result instanceof Error) throw result;
    if (results.some((result) => result !== "done")) return undefined;
    using lease = await this.#gateway.acquire(caller.session.principal, signal);
    const jobs: PulledJob[] = [];
    for (const [partition, offset, deliveryCount, receipt] of deliveries) {
      const query = { topic: queue.topic, start: { offset }, until: { offset: offset + 1 }, partitions: [partition] };
      const range = await locateRange(lease.varve, query, signal);
      const record: ConsumerRecord | undefined = (await readPage(lease.varve, range, { limit: 1 }, signal)).records[0];
      if (record?.offset === offset) jobs.push({ record, deliveryCount, receipt });
    }
    return jobs;
  }
}
