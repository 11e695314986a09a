// A node restarts while its link to another is down, so that it cannot rejoin the ISRs of that node's partitions.

import type { ProductEvent } from "../event.ts";

/** After 5 s the node asks the leaders whether they have logs to copy. */
const cutMs = 9_000;

export const stalledRejoin: ProductEvent = {
  name: "stalled-rejoin",
  cost: "nothing",
  harmsNodes: true,
  nodeCounts: [3],
  start: (product) => ({
    run: () =>
      product.operate(async () => {
        const { site, world } = product;
        await product.awaitHealthy(site);
        const [restarted, other] = site.servers.filter((server) => server !== site.observer.activeController);
        world.network.cut(restarted!.name, other!.name);
        restarted!.kill("process", 500);
        await product.sleep(cutMs);
        world.network.heal(restarted!.name, other!.name);
      }),
  }),
};
