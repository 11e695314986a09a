// A three-node cluster with a Kafka connection, for the admin tests.

import { errorName } from "@varve/model";
import { nodeTcp } from "@varve/runtime/node";
import { startCluster, type TestCluster } from "@varve/testing";
import { type Draft, schemas } from "@varve/transport-kafka";
import { expect } from "vitest";
import { connectWire, type WireClient } from "../../support/clients/wire-client.ts";

export type NewTopic = NonNullable<Draft<typeof schemas.CreateTopics.request>["topics"]>[number];

export interface AdminCluster extends AsyncDisposable {
  readonly cluster: TestCluster;
  readonly controllerId: number;
  /** Not the active controller, so its requests are forwarded. */
  readonly brokerId: number;
  readonly otherId: number;
  /** Sends to `brokerId`. */
  readonly call: WireClient["call"];
  create(...topics: NewTopic[]): Promise<void>;
}

export async function startAdminCluster(): Promise<AdminCluster> {
  const cluster = await startCluster({ brokers: 3, kafka: true });
  using first = await connectWire(nodeTcp, cluster.kafkaBootstrap[0]!);
  const { controllerId } = await first.call(schemas.DescribeCluster, 0, {});
  const brokerId = (controllerId % 3) + 1;
  const client = await connectWire(nodeTcp, cluster.kafkaBootstrap[brokerId - 1]!);
  return {
    cluster,
    controllerId,
    brokerId,
    otherId: (brokerId % 3) + 1,
    call: client.call,
    async create(...topics) {
      expect(codes((await client.call(schemas.CreateTopics, 7, { topics })).topics)).toEqual(topics.map(() => "NONE"));
    },
    async [Symbol.asyncDispose]() {
      client[Symbol.dispose]();
      await cluster[Symbol.asyncDispose]();
    },
  };
}

/** @param replicas of each partition; none for automatic placement. */
export function topic(name: string, replicas: number[][] = [], config: Record<string, string | null> = {}): NewTopic {
  return {
    name,
    numPartitions: -1,
    replicationFactor: -1,
    assignments: replicas.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds })),
    configs: Object.entries(config).map(([key, value]) => ({ name: key, value })),
  };
}

export function codes(results: readonly { readonly errorCode: number }[]): string[] {
  return results.map(({ errorCode }) => (errorCode === 0 ? "NONE" : errorName(errorCode)));
}
