// A node restarts while the large packets from another are lost, so that it cannot rejoin the ISRs of that node's partitions.

import type { ProductEvent } from "../event.ts";

const topic = "stalled-rejoin";
const packetBytesMax = 1_400;
/** After 5 s the node asks the leaders whether they have logs to copy. */
const stallMs = 9_000;

export const stalledRejoin: ProductEvent = {
  name: "stalled-rejoin",
  cost: "delays, until the node has rejoined",
  harmsNodes: true,
  nodeCounts: [3],
  start: (product) => ({
    run: () =>
      product.operate(async () => {
        const { site, world } = product;
        const varve = await product.persist("connecting", () => product.connectAs(product.superUser, site));
        const spec = { name: topic, partitions: 3, ifNotExists: true };
        await product.persist("creating a topic", () => varve.admin.createTopic(spec));
        await product.awaitHealthy(site);
        const [restarted, other] = site.servers.filter((server) => server !== site.observer.activeController);
        const heal = world.network.links.drop(
          ({ from, to, bytes }) => from === other!.name && to === restarted!.name && bytes > packetBytesMax,
        );
        await product.delaying(async () => {
          restarted!.kill("process", 500);
          const records = [0, 1, 2].map((partition) => ({ partition, value: "x".repeat(4 * packetBytesMax) }));
          await product.persist("writing large records", () => varve.send(topic, records));
          await product.sleep(stallMs);
          heal();
        });
        await varve.close();
      }),
  }),
};
