// Deletes the topics, groups and queues of each workload, which then starts again under the same names.

import type { Random } from "@varve/sim";
import type { ProductEvent } from "../event.ts";
import type { Product } from "../product.ts";

export const recreation: ProductEvent = {
  name: "recreation",
  cost: "the whole history of each workload, of which nothing may come back",
  start: (product, random) => ({ run: () => product.operate(() => recreate(product, random)) }),
};

/** @param whileRemoved runs when no workload has any resources. */
export async function recreate(product: Product, random: Random, whileRemoved?: () => Promise<void>): Promise<void> {
  const { signal } = new AbortController();
  const owner = await product.persist("connecting", () => product.connect(product.operator, random, signal));
  await Promise.all(
    product.applications.map(async (application) => {
      await application.stop();
      await product.persist(`removing ${application.workload.name}`, () => application.run.remove(owner));
      application.reset();
    }),
  );
  await owner.varve.close();
  await whileRemoved?.();
  for (const application of product.applications) application.start();
  for (const application of product.applications)
    await product.until(`${application.workload.name} is created again`, () => application.isSetUp);
}
