// Checks the simulated bucket against its documented layout: O2, O3 and O4 in invariants/table.ts.

import type { TopicId } from "@varve/model";
import { nodeCompression } from "@varve/runtime/node";
import type { ObjectOperation, SimObjectStore } from "@varve/sim";
import { type BucketManifest, decodeManifest } from "@varve/tiered";
import { describeViolation, type InvariantId } from "../invariants/table.ts";
import type { WorkloadHost } from "../workload-host.ts";

export class BucketChecker {
  readonly #sim: WorkloadHost;
  readonly #store: SimObjectStore;
  readonly #prefix: string;

  constructor(sim: WorkloadHost) {
    this.#sim = sim;
    this.#store = sim.world.objectStore;
    this.#prefix = `${sim.servers[0]?.config["cluster.id"]}/`;
    // A neighbour whose name starts like this cluster's.
    const neighbour = `${this.#prefix.slice(0, -1)}x/${"A".repeat(22)}/segments/0/${"0".repeat(20)}-0.log`;
    this.#store.objects.set(neighbour, { bytes: new Uint8Array(1), modifiedMs: 0 });
    this.#store.onRequest = (operation, key, node) => this.#checkRequest(operation, key, node);
  }

  /** Describes an object that should not exist, or that should and does not. */
  whyUntidy(): string | undefined {
    const expected = new Set<string>();
    for (const { topicId, partitions } of this.#sim.observer.committed?.image.topics.values() ?? []) {
      for (const [partition] of partitions) {
        const newest = this.#newestManifest(topicId, partition);
        for (const key of newest === undefined ? [] : [newest.key, ...newest.objects]) expected.add(key);
      }
    }
    for (const key of this.#store.objects.keys()) {
      if (key.startsWith(this.#prefix) && !expected.delete(key)) return describeViolation("O2", `${key} remains`);
    }
    const [missing] = expected;
    return missing && describeViolation("O4", `${missing} does not exist`);
  }

  #checkRequest(operation: ObjectOperation, key: string, node: string): void {
    const fail = (id: InvariantId, what: string) => this.#sim.report(describeViolation(id, `${node} ${what}`));
    if (!key.startsWith(this.#prefix)) return fail("O3", `sent a ${operation} for ${key}`);
    const [, topicId = "", kind, partition] = key.split("/");
    if (operation !== "delete" || kind !== "segments") return;
    const newest = this.#newestManifest(topicId, Number(partition));
    const topic = this.#sim.observer.committed?.image.topics.get(topicId as TopicId);
    if (topic !== undefined && newest?.objects.includes(key)) fail("O4", `deleted ${key}, which ${newest.key} names`);
  }

  #newestManifest(topicId: string, partition: number): { key: string; objects: string[] } | undefined {
    const topic = `${this.#prefix}${topicId}`;
    const keys = [...this.#store.objects.keys()].filter((key) => key.startsWith(`${topic}/manifests/${partition}/`));
    // A put that the store corrupted was not acknowledged to its writer, which must repeat it.
    const key = keys.sort().findLast((each) => !this.#store.objects.get(each)!.isCorrupt);
    if (key === undefined) return undefined;
    const { segments }: BucketManifest = decodeManifest(key, this.#store.objects.get(key)!.bytes, nodeCompression);
    const objects = segments.flatMap(({ baseOffset, uploadId }) => {
      const stem = `${topic}/segments/${partition}/${String(baseOffset).padStart(20, "0")}-${uploadId}`;
      return [`${stem}.log`, `${stem}.meta`];
    });
    return { key, objects };
  }
}
