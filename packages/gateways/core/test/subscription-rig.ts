// Runs subscriptions against an in-memory cluster in virtual time, with ACLs and a quota that a test controls.

import type { ConsumerRecord, TopicId } from "@varve/client";
import type { Metrics } from "@varve/runtime";
import { startCluster } from "@varve/testing";
import { onTestFinished } from "vitest";
import type {
  ClientLease,
  GatewayPorts,
  KnownTopic,
  StreamEvent,
  Subscriber,
  SubscriptionQuery,
} from "../src/index.ts";
import { Subscriptions } from "../src/index.ts";
import { Decoders } from "../src/reading/decoders.ts";

export interface Listener {
  readonly records: ConsumerRecord[];
  /** Gaps and topic changes. */
  readonly notices: StreamEvent[];
  readonly values: string[];
  cursor: string;
  error: unknown;
  /** Sets the remaining credit. */
  grant(credit: number): void;
  close(): void;
}

interface ListenOptions {
  readonly user?: string;
  readonly credit?: number;
  /** May change later; call `aclsChanged` then. */
  readonly denied?: ReadonlySet<string>;
  readonly fetchQuota?: Subscriber["fetchQuota"];
}

const noQuota = { bytesPerSecond: Number.POSITIVE_INFINITY, charge() {}, delayMs: () => 0 };

export async function startRig(
  options: { readonly brokers?: number; readonly cacheBytes?: number; readonly seed?: number } = {},
) {
  const cluster = await startCluster({ brokers: options.brokers ?? 1, clock: "virtual", seed: options.seed });
  const varve = await cluster.connect();
  const reader = await cluster.connect();
  const readings = new Map<string, () => unknown>();
  const metrics = {
    gauge: ({ name }, read) => void readings.set(name, read),
    counter({ name }) {
      let total = 0;
      readings.set(name, () => total);
      return {
        add(value) {
          total += value;
        },
      };
    },
  } as Metrics;
  /** The topics that the node's metadata shows with `key.index`. */
  const indexed = new Set<string>();
  let catalog = { topicIds: new Map<string, KnownTopic>(), acls: {} };
  const acquire = async () => ({ varve: reader, [Symbol.dispose]() {} }) as ClientLease;
  const subscriptions = new Subscriptions(
    {
      gateway: {
        ports: { clock: reader.raw.ports.clock, metrics } as GatewayPorts,
        acquire,
        cluster: { async catchUp() {} },
        topic: async (name) => catalog.topicIds.get(name) ?? Promise.reject(new Error("unknown topic")),
      },
      topicOf: (name) => catalog.topicIds.get(name),
      catalog: () => catalog,
      cacheBytes: options.cacheBytes,
    },
    new Decoders(reader.raw.ports.clock, acquire),
  );
  onTestFinished(async () => {
    subscriptions.close();
    await cluster[Symbol.asyncDispose]();
  });

  /** Runs an admin call, then shows its result in the node's metadata. */
  async function change(call: Promise<unknown>): Promise<void> {
    await cluster.run(call);
    const topics: readonly { name: string; topicId: TopicId; partitionCount: number }[] = await cluster.run(
      varve.admin.listTopics(),
    );
    const known = topics.map((topic) => ({ ...topic, config: { "key.index": indexed.has(topic.name) } }));
    catalog = { ...catalog, topicIds: new Map(known.map((topic) => [topic.name, topic as unknown as KnownTopic])) };
  }

  async function listen(query: Partial<SubscriptionQuery>, listenOptions: ListenOptions = {}): Promise<Listener> {
    let { user = "ann", credit = Number.POSITIVE_INFINITY, denied = new Set(), fetchQuota = noQuota } = listenOptions;
    const permissions: Subscriber["permissions"] = {
      allows: (_, { name }) => !denied.has(name),
      check: (_, { name }) =>
        denied.has(name) ? { code: "TOPIC_AUTHORIZATION_FAILED", message: "denied" } : undefined,
    };
    const ending = new AbortController();
    const subscriber: Subscriber = {
      principal: { user, mechanism: "PLAIN", host: "10.0.0.1", protocol: "http" },
      permissions,
      fetchQuota,
    };
    const opening = subscriptions.open(subscriber, { topics: ["orders"], start: "latest", ...query }, ending.signal);
    const subscription = await cluster.run(opening);
    const listener: Listener = {
      records: [],
      notices: [],
      get values() {
        return listener.records.map((record) => record.text());
      },
      cursor: "",
      error: undefined,
      grant(more) {
        credit = more;
        subscription.resume();
      },
      close: () => ending.abort(),
    };
    subscription.start({
      isWritable: true,
      get credit() {
        return credit;
      },
      send(event, cursor) {
        listener.cursor = cursor;
        if (event.kind === "records") {
          credit -= event.records.length;
          listener.records.push(...event.records.map(({ record }) => record));
        } else if (event.kind !== "position") listener.notices.push(event);
      },
      end(error) {
        listener.error = error;
      },
    });
    return listener;
  }

  return {
    cluster,
    varve,
    subscriptions,
    indexed,
    change,
    listen,
    create: (name: string, partitions = 1) => change(varve.admin.createTopic({ name, partitions })),
    send: (topic: string, values: readonly string[], partition = 0) =>
      cluster.run(
        varve.send(
          topic,
          values.map((value) => ({ value, partition })),
        ),
      ),
    /** Long enough for metadata changes and progress to be reported. */
    settle: () => cluster.run(cluster.pass(1_500)),
    aclsChanged() {
      catalog = { ...catalog, acls: {} };
    },
    metric: (name: string) => readings.get(`varve_stream_${name}`)!() as number,
  };
}

export function numbers(from: number, to: number): string[] {
  return Array.from({ length: to - from }, (_, at) => String(from + at));
}
