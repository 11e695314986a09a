// Every workload creates its resources again while one of three nodes is fenced. Its topics must gain the third replica.

import { featureLevels, nodeOfBroker, type TopicId } from "@varve/model";
import type { ProductEvent } from "../event.ts";
import { recreate } from "./recreation.ts";

/** How long the workloads run without the node, so that their first writes create topics too. */
const holdMs = 3_000;

export const fencedCreation: ProductEvent = {
  name: "fenced-creation",
  cost: "that of a recreation, and delays until the node is back",
  harmsNodes: true,
  featureLevel: featureLevels.safeDefaults,
  nodeCounts: [3],
  start: (product, random) => ({
    run: () =>
      product.operate(async () => {
        const { site } = product;
        const nodeId = nodeOfBroker(random.pick(site.servers).nodeId);
        const servers = site.servers.filter((server) => nodeOfBroker(server.nodeId) === nodeId);
        let releases: (() => void)[] = [];
        let earlier = new Set<TopicId>();
        await product.delaying(async () => {
          await recreate(product, random, async () => {
            await product.awaitHealthy(site);
            earlier = new Set(site.image.topics.keys());
            product.note(`node ${nodeId} goes down`);
            releases = servers.map((server) => server.holdDown());
            const isFenced = () => servers.every((server) => site.image.brokers.get(server.nodeId)?.isFenced === true);
            await product.until(`node ${nodeId} is fenced`, isFenced);
          });
          await product.sleep(holdMs);
          product.note(`node ${nodeId} returns`);
          for (const release of releases) release();
        });
        const whyShort = () => {
          // The only factor that a workload names is 1.
          for (const { topicId, name, partitions } of site.image.topics.values())
            for (const [partition, { replicas }] of partitions)
              if (!earlier.has(topicId) && replicas.length === 2) return `${name}-${partition} has only ${replicas}`;
          return true;
        };
        await product.until("the new topics have three replicas", whyShort);
        await product.awaitHealthy(site);
      }),
  }),
};
