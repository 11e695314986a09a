// One of three nodes is killed and stays down. After the failover, only the partitions that need it may wait.

import { effectiveMinInSync, type MetadataImage } from "@varve/metadata";
import { type NodeId, nodeOfBroker } from "@varve/model";
import type { Place } from "../costs.ts";
import type { ProductEvent } from "../event.ts";

/** How long the node stays down after the failover. It is longer than every bound of a delay. */
const holdMs = 9_000;

export const nodeOutage: ProductEvent = {
  name: "node-outage",
  cost: "delays: of all partitions until the failover, and then of those that are below min ISR without the node",
  harmsNodes: true,
  nodeCounts: [3],
  start: (product, random) => ({
    run: () =>
      product.operate(async () => {
        const { site, costs } = product;
        // An outage that meets another event's delay bounds nothing, but still tests their combination.
        if (product.applications.some(({ run }) => run.isSteady) && random.stream("wait").chance(0.7))
          await product.awaitEndOfDelays();
        await product.awaitHealthy(site);
        const nodeId = nodeOfBroker(random.pick(site.servers).nodeId);
        const isOwn = (id: NodeId) => nodeOfBroker(id) === nodeId;
        const servers = site.servers.filter((server) => isOwn(server.nodeId));
        const failover = costs.declareDelay({ untilMs: Number.POSITIVE_INFINITY });
        const outage = costs.declareDelay({ untilMs: Number.POSITIVE_INFINITY, places: needing(site.image, isOwn) });
        product.note(`node ${nodeId} goes down`);
        const releases = servers.map((server) => server.holdDown());
        const isFenced = () => servers.every((server) => site.image.brokers.get(server.nodeId)?.isFenced === true);
        await product.until(`node ${nodeId} is fenced`, isFenced);
        failover.untilMs = product.nowMs();
        await product.sleep(holdMs);
        product.note(`node ${nodeId} returns`);
        for (const release of releases) release();
        await product.awaitHealthy(site);
        outage.untilMs = product.nowMs();
      }),
  }),
};

/** The partitions that are below min ISR without these brokers. */
function needing({ topics }: MetadataImage, isDown: (id: NodeId) => boolean): Place[] {
  return [...topics.values()].flatMap(({ name, config, partitions }) =>
    [...partitions].flatMap(([partition, state]) => {
      const upCount = state.replicas.filter((id) => !isDown(id)).length;
      return upCount < effectiveMinInSync(config["min.insync.replicas"], state) ? { topic: name, partition } : [];
    }),
  );
}
