// An in-process cluster on a virtual clock with a topic "orders", for the tests of group "g".

import type {
  ConsumerRecord,
  GroupConsumer,
  GroupConsumerOptions,
  Subscription,
  TopicPartition,
  Varve,
} from "@varve/client";
import { type ClusterOptions, startCluster, type TestCluster } from "@varve/testing";

/** Virtual time after which a test is taken to hang. */
const hangMs = 600_000;

export const earliest = { group: "g", from: "earliest" } as const;
export const toEnd = { group: "g", from: "earliest", until: "end" } as const;

export interface RunningMember {
  readonly consumer: GroupConsumer;
  /** Values whose loop body has completed. */
  readonly seen: string[];
  /** Rebalance callbacks, such as "revoked 0,1". */
  readonly events: string[];
  /** Resolves when the loop ends, with its error if it has one. */
  readonly ended: Promise<unknown>;
}

/** The values that `write` gives to these offsets of a partition. */
export function values(partition: number, from: number, to: number): string[] {
  return Array.from({ length: to - from }, (_, at) => `${partition}:${from + at}`);
}

export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => signal.addEventListener("abort", () => resolve()));
}

export class Fixture {
  readonly cluster: TestCluster;
  readonly varve: Varve;

  constructor(cluster: TestCluster, varve: Varve) {
    this.cluster = cluster;
    this.varve = varve;
  }

  readonly write = async (partition: number, from: number, to: number, topic = "orders"): Promise<void> => {
    await this.varve.send(
      topic,
      values(partition, from, to).map((value) => ({ partition, value })),
    );
  };

  readonly committed = async (): Promise<number[]> =>
    (await this.varve.admin.groups.offsets("g")).map(({ offset }) => offset);

  /** Everything that the group has not committed yet. */
  readonly readRest = async (options: Partial<GroupConsumerOptions> = {}): Promise<string[]> =>
    Array.fromAsync(this.varve.consume("orders", { ...toEnd, ...options }), (record) => record.text());

  readonly until = async (condition: () => boolean | Promise<boolean>): Promise<void> => {
    for (let waitedMs = 0; !(await condition()); waitedMs += 50) {
      if (waitedMs > 120_000) throw new Error(`never true: ${condition}`);
      await this.cluster.pass(50);
    }
  };

  readonly join = (
    { topics = "orders", ...options }: Partial<GroupConsumerOptions> & { topics?: Subscription } = {},
    body?: (record: ConsumerRecord) => unknown,
  ): RunningMember => {
    const seen: string[] = [];
    const events: string[] = [];
    const note = (event: string) => (partitions: readonly TopicPartition[]) =>
      events.push(`${event} ${partitions.map(({ partition }) => partition).sort()}`);
    const callbacks = { onAssigned: note("assigned"), onRevoked: note("revoked"), onLost: note("lost") };
    const consumer = this.varve.consume(topics, { ...earliest, ...callbacks, ...options });
    const loop = async () => {
      for await (const record of consumer) {
        await body?.(record);
        seen.push(record.text());
      }
    };
    return { consumer, seen, events, ended: loop().catch((error: unknown) => error) };
  };
}

/** The offsets topic has one partition, whose leader is the coordinator. */
export async function scenario(
  options: ClusterOptions & { partitions?: number },
  body: (fixture: Fixture) => Promise<void>,
): Promise<void> {
  const config = { "offsets.topic.num.partitions": 1, ...options.config };
  await using cluster = await startCluster({ brokers: 1, clock: "virtual", ...options, config });
  const varve = await cluster.connect();
  await cluster.run(varve.admin.createTopic({ name: "orders", partitions: options.partitions ?? 1 }));
  const hung = cluster.pass(hangMs).then(() => Promise.reject(new Error("the test hangs")));
  await cluster.run(Promise.race([body(new Fixture(cluster, varve)), hung]));
}
