// The fixture of the scenarios that use named topics and queues directly, as the SQS gateway would.

import type { CatalogTable } from "@varve/api";
import type { GroupSettings, Named, NamedRegistry, NamedSpec, PulledJob, PullOptions } from "@varve/gateway";
import {
  callerOf,
  type GatewayWorld,
  type GatewayWorldOptions,
  inGatewayWorld,
} from "../../../../../test/sim/scenarios/gateway-world.ts";

export const { signal }: { readonly signal: AbortSignal } = new AbortController();
export const ann: ReturnType<typeof callerOf> = callerOf({ protocol: "sqs" });
export const table: CatalogTable = { name: "test-queues", shardBy: "table", entriesMax: 1_000, bytesMax: 1_048_576 };

export type Queue = Named<string>;

export interface NamedWorld extends GatewayWorld {
  registry(nodeId: number): NamedRegistry<string>;
  create(nodeId: number, name: string, spec?: NamedSpec<string>): Promise<Queue>;
  /** Resolves once all are stored. */
  send(nodeId: number, queue: Queue, values: readonly string[], keyOf?: (value: string) => string): Promise<void>;
  /** Does not run the world. */
  receive(nodeId: number, queue: Queue, options?: Partial<PullOptions>): Promise<readonly PulledJob[]>;
  groups(): Promise<string[]>;
  topics(): Promise<string[]>;
}

export function specOf(name: string, settings: GroupSettings = {}, partitions = 1): NamedSpec<string> {
  const topic = { name, partitions, config: { "max.message.bytes": 2_000_000 } };
  return { topic, group: { name, from: "earliest", settings }, attributes: "first" };
}

export function valuesOf(jobs: readonly PulledJob[]): string[] {
  return jobs.map(({ record }) => record.text());
}

export function receiptsOf(jobs: readonly PulledJob[]): string[] {
  return jobs.map(({ receipt }) => receipt);
}

export function inNamedWorld(
  options: GatewayWorldOptions,
  scenario: (fixture: NamedWorld) => Promise<void>,
): Promise<void> {
  const registries = new Map<number, NamedRegistry<string>>();
  const registry = (nodeId: number) => registries.get(nodeId)!;
  const onStart: GatewayWorldOptions["onStart"] = ({ gateway, catalog }) =>
    void registries.set(gateway.nodeId, gateway.named(catalog).registry("sqs", table));
  return inGatewayWorld({ ...options, onStart }, async (fixture) => {
    const { run, varve } = fixture;
    await scenario({
      ...fixture,
      registry,
      create: async (nodeId, name, spec = specOf(name)) =>
        (await run(registry(nodeId).create(ann, name, spec, signal))).entry,
      async send(nodeId, queue, values, keyOf) {
        const encoder = new TextEncoder();
        const records = values.map((value) => ({
          key: keyOf?.(value) ?? null,
          value: encoder.encode(value),
          headers: [],
        }));
        for (const result of await run(registry(nodeId).send(ann, queue, records)))
          if (result instanceof Error) throw result;
      },
      receive: (nodeId, queue, given) =>
        registry(nodeId).receive(ann, queue, { limit: 10, lockMs: 30_000, waitMs: 0, signal, ...given }),
      groups: async () => (await run(varve.admin.queues.list())).map(({ groupId }) => groupId),
      topics: async () =>
        (await run(varve.admin.listTopics())).map(({ name }) => name).filter((name) => !name.startsWith("__")),
    });
  });
}
