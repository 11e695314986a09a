// The group tests' cluster with a second topic, "out", and one transaction coordinator.

import type { ConsumerOptions } from "@varve/client";
import type { ClusterOptions } from "@varve/testing";
import { type Fixture, scenario as groupScenario } from "../groups/fixture.ts";

export interface TransactionFixture extends Fixture {
  /** The topic's values, partition by partition, once the markers of ended transactions are written. */
  read(topic: string, options?: ConsumerOptions): Promise<string[]>;
  coordinator(): Promise<number>;
}

export function scenario(
  options: ClusterOptions & { partitions?: number },
  body: (fixture: TransactionFixture) => Promise<void>,
) {
  const config = { "transaction.state.log.num.partitions": 1, ...options.config };
  return groupScenario({ ...options, config }, async (fixture) => {
    const { cluster, varve } = fixture;
    await varve.admin.createTopic({ name: "out", partitions: options.partitions ?? 1 });
    const read = async (topic: string, more: ConsumerOptions = {}) => {
      await cluster.pass(100);
      const records = await Array.fromAsync(varve.consume(topic, { from: "earliest", until: "end", ...more }));
      return records.sort((one, other) => one.partition - other.partition).map((record) => record.text());
    };
    const coordinator = async () => (await varve.admin.describeTopic("__transaction_state")).partitions[0]!.leader!;
    await body(Object.assign(fixture, { read, coordinator }));
  });
}

/** Resolves with the error of a call that must fail. */
export function errorOf(call: Promise<unknown>): Promise<unknown> {
  return call.then(
    () => Promise.reject(new Error("the call has succeeded")),
    (error: unknown) => error,
  );
}
