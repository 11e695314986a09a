// An operator demotes a node, perhaps restarts it, and readmits it. Faults go on meanwhile.

import { effectiveMinInSync, type MetadataImage } from "@varve/metadata";
import { type NodeId, nodeOfBroker, toFailure } from "@varve/model";
import type { Random } from "@varve/sim";
import type { ProductEvent } from "../event.ts";
import type { Product } from "../product.ts";
import { restart } from "./restart.ts";

export const demotion: ProductEvent = {
  name: "demotion",
  cost: "the delays of a restart",
  start: (product, random) => ({ run: () => product.operate(() => demoteAndReadmit(product, random)) }),
};

async function demoteAndReadmit(product: Product, random: Random): Promise<void> {
  const { site } = product;
  const server = random.pick(site.servers);
  const nodeId = nodeOfBroker(server.nodeId);
  if (site.bootstrap.length === 1) return expectRejection(product, nodeId, "INVALID_REQUEST");
  await product.administer("demoting a node", (admin) => admin.setDemoted(nodeId, true));
  if (random.chance(0.3)) await restart(product, server);
  await product.sleep(random.below(6_000));
  await product.until("the demoted node has no needless duty", () => whyStillUsed(site.image, nodeId) ?? true);
  await product.awaitProgress();
  await product.administer("finding the demotion in health", async (admin) => {
    const { findings = [] } = await admin.describeHealth();
    if (!findings.some(({ kind, brokerId }) => kind === "node-demoted" && brokerId === nodeId))
      throw new Error(`its findings are [${findings.map(({ kind }) => kind)}]`);
  });
  await product.administer("readmitting the node", (admin) => admin.setDemoted(nodeId, false));
}

function expectRejection(product: Product, nodeId: NodeId, code: string): Promise<void> {
  return product.administer("trying an impossible demotion", async (admin) => {
    try {
      await admin.setDemoted(nodeId, true);
      product.report(`the demotion of node ${nodeId} did not fail with ${code}`);
    } catch (error) {
      if (toFailure(error).code !== code) throw error;
    }
  });
}

/** Names a partition that the node leads although another could, or in whose ISR it is although min ISR holds without it. */
function whyStillUsed({ topics }: MetadataImage, nodeId: NodeId): string | undefined {
  const isOwn = (id: NodeId | undefined) => id !== undefined && nodeOfBroker(id) === nodeId;
  for (const { name, config, partitions } of topics.values()) {
    for (const [partition, state] of partitions) {
      const otherCount = state.replicas.filter((id) => !isOwn(id)).length;
      const isNeeded = otherCount < effectiveMinInSync(config["min.insync.replicas"], state);
      if (isOwn(state.leader) && otherCount > 0) return `it leads ${name}-${partition}`;
      if (state.inSyncReplicas.some(isOwn) && !isNeeded) return `it is in the ISR of ${name}-${partition}`;
    }
  }
  return undefined;
}
