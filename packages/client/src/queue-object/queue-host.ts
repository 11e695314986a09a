// What a client lends its queue objects, and the adds that its `close` waits for.

import type { Admin } from "../admin/admin.ts";
import type { ClientContext } from "../client-context.ts";
import type { JobLookups } from "../jobs/job-lookups.ts";
import type { Receipt } from "../producer/pending-batch.ts";
import type { ProducerRecord } from "../producer/producer-record.ts";
import type { RawClient } from "../producer/raw-client.ts";
import type { Queues } from "../queue/queues.ts";
import { closedError } from "../routing/brokers.ts";

export interface QueueHostOptions {
  readonly context: ClientContext;
  readonly admin: Admin;
  readonly raw: RawClient;
  readonly lookups: JobLookups;
  readonly queues: Queues;
  readonly isClosing: () => boolean;
  readonly send: (
    topic: string,
    records: readonly ProducerRecord[],
    signal: AbortSignal | undefined,
  ) => Promise<readonly Receipt[]>;
}

export class QueueHost {
  readonly context: ClientContext;
  readonly admin: Admin;
  readonly raw: RawClient;
  readonly lookups: JobLookups;
  readonly queues: Queues;
  readonly isClosing: () => boolean;
  readonly send: QueueHostOptions["send"];
  #adds = 0;
  #drained: PromiseWithResolvers<void> | undefined;

  constructor(options: QueueHostOptions) {
    this.context = options.context;
    this.admin = options.admin;
    this.raw = options.raw;
    this.lookups = options.lookups;
    this.queues = options.queues;
    this.isClosing = options.isClosing;
    this.send = options.send;
  }

  /** @throws {ClusterError} once `drain` has been called. */
  beginAdd(): void {
    if (this.#drained !== undefined) throw closedError();
    this.#adds += 1;
  }

  endAdd(): void {
    this.#adds -= 1;
    if (this.#adds === 0) this.#drained?.resolve();
  }

  /** Resolves when the adds in progress have ended. */
  drain(): Promise<void> {
    this.#drained ??= Promise.withResolvers();
    if (this.#adds === 0) this.#drained.resolve();
    return this.#drained.promise;
  }
}
