// Events that change the workloads' topics: other settings, and tiering.

import { topicByName } from "@varve/metadata";
import type { TopicId } from "@varve/model";
import type { Random } from "@varve/sim";
import type { ProductEvent } from "../event.ts";
import { problem } from "../ledger.ts";
import type { Product } from "../product.ts";

export const changedSettings: ProductEvent = {
  name: "changed-settings",
  cost: "nothing",
  start(product, random) {
    const set = {
      "segment.bytes": random.pick([4_096, 65_536]),
      "min.cleanable.dirty.ratio": random.pick([0, 0.5]),
      // A year outlasts the event long-pause.
      "retention.ms": random.pick([-1, 31_536_000_000]),
      "index.interval.bytes": random.pick([0, 512]),
      "compression.type": random.pick(["producer", "gzip"]),
    };
    let topicIds: readonly TopicId[] = [];
    const hasKept = (topicId: TopicId) => {
      const config: Readonly<Record<string, unknown>> | undefined = product.site.image.topics.get(topicId)?.config;
      return config === undefined || Object.entries(set).every(([key, value]) => config[key] === value);
    };
    return {
      run: () =>
        product.operate(async () => {
          const topics = product.topicsFor(changedSettings);
          topicIds = topics.map((topic) => product.site.image.topicIds.get(topic)!);
          await configure(product, topics, set);
        }),
      check: async () =>
        problem(
          "topics have lost their settings",
          topicIds.filter((topicId) => !hasKept(topicId)),
        ),
    };
  },
};

export const tiering: ProductEvent = {
  name: "tiering",
  cost: "delays, while the object store throttles",
  config: { "remote.storage.url": "s3://simulated", "log.retention.check.interval.ms": 1_000 },
  start: (product, random) => ({
    // A cluster with tiered topics cannot return, so this waits until no cluster is about to.
    run: () =>
      product.succeed(() =>
        product.operate(async () => {
          const isCompacted = (topic: string) =>
            topicByName(product.site.image, topic)!.config["cleanup.policy"].includes("compact");
          const topics = product.topicsFor(tiering).filter((topic) => !isCompacted(topic));
          const set = { "remote.storage.enable": true, "local.retention.bytes": 0, "segment.ms": 3_000 };
          await configure(product, topics, set);
          // Some segments leave the disks before the workloads are checked.
          await product.sleep(6_000);
          if (random.chance(0.5)) await product.delaying(() => throttleStore(product, random));
        }),
      ),
  }),
};

/** Makes the object store throttle every request, for a burst or for long enough that the brokers' calls fail. */
async function throttleStore(product: Product, random: Random): Promise<void> {
  const store = product.world.objectStore;
  store.outage = "throttling";
  store.retryAfterMs = random.pick([0, 2_000, 8_000]);
  product.note(`the object store throttles, and asks for pauses of ${store.retryAfterMs} ms`);
  await product.sleep(random.pick([3_000, 10_000]));
  store.outage = undefined;
  await product.sleep(store.retryAfterMs);
}

async function configure(
  product: Product,
  topics: readonly string[],
  set: Readonly<Record<string, string | number | boolean>>,
): Promise<void> {
  for (const topic of topics)
    await product.administer(`configuring ${topic}`, async (admin) => {
      // A workload may have deleted its topic meanwhile.
      if (product.site.image.topicIds.has(topic)) await admin.alterConfigs(topic, { set });
    });
}
