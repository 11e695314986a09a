// The producers and consumers that a `Load` drives, and their implementation with the SDK.

import { connect } from "@varve/client";
import type { ReadRecord, SentRecord } from "../support/workload/records.ts";

/** Longer than any fault, so every send must eventually be acked. */
export const timeoutMs = 120_000;

export interface LoadRecord extends ReadRecord {
  readonly partition: number;
  readonly offset: number;
}

/** Idempotent, with acks=all. */
export interface LoadProducer extends AsyncDisposable {
  /** @throws {ClusterError} if the record is not acked. */
  send(record: SentRecord & { readonly partition: number }): Promise<{ readonly offset: number | undefined }>;
}

/** Reads every partition from its start. */
export interface LoadConsumer extends AsyncDisposable {
  /** Waits for the next records. */
  take(): Promise<Iterable<LoadRecord> | undefined>;
}

/** Each client has its own connections, like a separate application. */
export interface LoadClients {
  producer(topic: string): Promise<LoadProducer>;
  consumer(topic: string, partitionCount: number): Promise<LoadConsumer>;
}

export function sdkClients(bootstrap: string): LoadClients {
  return {
    async producer(topic) {
      const varve = await connect(bootstrap, { requestTimeoutMs: timeoutMs });
      const producer = varve.producer({ deliveryTimeoutMs: timeoutMs, lingerMs: 1 });
      return { send: (record) => producer.send(topic, record), [Symbol.asyncDispose]: () => varve.close() };
    },
    async consumer(topic) {
      const varve = await connect(bootstrap, { requestTimeoutMs: timeoutMs });
      const consumer = varve.consume(topic, { from: "earliest", until: "never" });
      await consumer.ready();
      return {
        take: () => consumer.take(),
        [Symbol.asyncDispose]() {
          consumer.close();
          return varve.close();
        },
      };
    },
  };
}
