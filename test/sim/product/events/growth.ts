// The workloads' topics gain partitions, up to three times, and a leader or the controller may die during a growth.

import { topicByName } from "@varve/metadata";
import { featureLevels } from "@varve/model";
import type { Random } from "@varve/sim";
import type { ProductEvent } from "../event.ts";
import type { Product } from "../product.ts";

/** A topic of this size grows no further, since each partition costs CPU time. */
const partitionsMax = 8;
const markWaitMsMax = 200;

export const addedPartitions: ProductEvent = {
  name: "added-partitions",
  cost: "the delays of its failovers; below feature level 9, the order of each key",
  start: (product, random) => ({
    async run() {
      const hasFailovers = random.chance(0.4);
      for (let left = random.pick([1, 1, 2, 3]); left > 0; left -= 1) {
        await product.operate(() => growAll(product, random, hasFailovers));
        if (left > 1) await product.sleep(random.pick([0, 500, 3_000]));
      }
    },
  }),
};

async function growAll(product: Product, random: Random, hasFailover: boolean): Promise<void> {
  const { site, costs } = product;
  if (site.image.featureLevel < featureLevels.growthPoints) costs.declareReordering();
  // A pipeline sizes its own topics.
  const owned = product.topicsFor(addedPartitions).filter((name) => !/\.(changelog|repartition)$/.test(name));
  // The name of an SQS queue cannot have a dot after its workload's name.
  const names = [...new Set([...owned, ...[...site.image.topicIds.keys()].filter((name) => name.endsWith(".fifo"))])];
  const interrupted = hasFailover && names.length > 0 ? random.pick(names) : undefined;
  for (const name of names) {
    const size = topicByName(site.image, name)?.partitions.size ?? partitionsMax;
    if (size >= partitionsMax) continue;
    const count = size + random.pick([1, 1, 2, 4]);
    // The call is repeated while it is rejected because a partition cannot be written.
    const growth = product.administer(`growing ${name} to ${count} partitions`, async (admin) => {
      const topic = topicByName(site.image, name);
      // A workload may have deleted its topic meanwhile.
      if (topic === undefined || topic.partitions.size >= count) return;
      const isCompacted = topic.config["cleanup.policy"].includes("compact");
      await admin.createPartitions(name, count, isCompacted ? { force: true } : {});
    });
    await Promise.all([growth, name === interrupted && failOver(product, random, name)]);
  }
}

/** Kills the controller or a leader of the topic, at about the time when its growth points are collected. */
async function failOver(product: Product, random: Random, name: string): Promise<void> {
  const { site } = product;
  const topic = () => topicByName(site.image, name);
  for (let waitedMs = 0; waitedMs < markWaitMsMax && topic()?.growingTo === undefined; waitedMs += 1)
    await product.sleep(1);
  await product.sleep(random.pick([0, random.below(5), random.below(30)]));
  const leaders = Array.from(topic()?.partitions.values() ?? [], ({ leader }) => leader);
  const leading = random.shuffle([...site.servers]).find(({ nodeId }) => leaders.includes(nodeId));
  const victim = random.chance(0.5) ? site.observer.activeController : leading;
  product.note(`${victim?.nodeId} dies while ${name} grows`);
  await product.delaying(async () => {
    victim?.kill("process");
    await product.sleep(1_000);
  });
  await product.awaitHealthy(site);
}
