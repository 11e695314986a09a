// Events that move replicas: to other brokers, and to the second broker of each node.

import { nodeOfBroker } from "@varve/model";
import type { Random } from "@varve/sim";
import type { ProductEvent } from "../event.ts";
import type { Product } from "../product.ts";

export const moves: ProductEvent = {
  name: "moves",
  cost: "nothing",
  start: (product, random) => ({
    run: () =>
      product.operate(async () => {
        // Dropping a replica and adding it again copies the log also on a cluster without a spare node.
        await movePartitions(product, random, 1);
        await movePartitions(product, random, 0);
      }),
  }),
};

export const secondBrokers: ProductEvent = {
  name: "second-brokers",
  cost: "nothing",
  start: (product, random) => ({
    run: () =>
      product.operate(async () => {
        const { site } = product;
        const added = [...site.servers].map((server) => site.addBroker(server));
        const areLive = () => added.every(({ nodeId }) => site.image.brokers.get(nodeId)?.isFenced === false);
        await product.until("the second brokers are live", areLive);
        await movePartitions(product, random, 0);
      }),
  }),
};

/** Moves every partition, also the internal ones, to random brokers on all but `spareNodes` of the nodes. */
async function movePartitions(product: Product, random: Random, spareNodes: number): Promise<void> {
  const { site } = product;
  const nodes = [...Map.groupBy(site.image.brokers.keys(), nodeOfBroker).values()];
  const drawReplicas = () =>
    random
      .shuffle([...nodes])
      .slice(0, Math.max(1, nodes.length - spareNodes))
      .map((brokers) => random.pick(brokers));
  const all = [...site.image.topics.values()].flatMap(({ name, partitions }) =>
    Array.from(partitions.keys(), (partition) => ({ topic: name, partition, replicas: drawReplicas() })),
  );
  await product.administer("moving partitions", async (admin) => {
    for (const outcome of await admin.reassignPartitions(all))
      if (outcome.kind === "failed") throw new Error(outcome.failure.message);
  });
  const isMoving = () =>
    [...site.image.topics.values()].some(({ partitions }) =>
      [...partitions.values()].some(({ targetReplicas }) => targetReplicas.length > 0),
    );
  await product.until("the moves end", () => !isMoving());
}
