// Deletes the topics, groups and queues of each workload, which then starts again under the same names.

import type { ProductEvent } from "../event.ts";

export const recreation: ProductEvent = {
  name: "recreation",
  cost: "the whole history of each workload, of which nothing may come back",
  start: (product, random) => ({
    async run() {
      await product.operate(async () => {
        const { signal } = new AbortController();
        const owner = await product.persist("connecting", () => product.connect(product.operator, random, signal));
        await Promise.all(
          product.applications.map(async (application) => {
            await application.stop();
            await product.persist(`removing ${application.workload.name}`, () => application.run.remove(owner));
            application.reset();
            application.start();
            await product.until(`${application.workload.name} is created again`, () => application.isSetUp);
          }),
        );
        await owner.varve.close();
      });
    },
  }),
};
