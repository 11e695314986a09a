// The cluster starts at the last release's feature level, and a rolling restart raises it to this release's.

import { supportedFeatureLevels } from "@varve/model";
import type { ProductEvent } from "../event.ts";
import { restart } from "./restart.ts";

export const risingLevel: ProductEvent = {
  name: "rising-level",
  cost: "the delays of its restarts",
  start(product) {
    const { min, max } = supportedFeatureLevels;
    const needed = [...product.plan.workloads, ...product.plan.events].map(({ featureLevel = min }) => featureLevel);
    product.featureLevelMax = Math.max(min, ...needed);
    return {
      run: () =>
        product.operate(async () => {
          // A cluster that is still starting has the earlier level too.
          await product.until("every cluster has started", () => !product.isAddingSite);
          product.featureLevelMax = max;
          for (const site of product.sites) {
            for (const server of site.servers) {
              await product.awaitHealthy(site);
              server.reconfigure({ "feature.level.max": max });
              await restart(product, server);
            }
            await product.until("the feature level rises", () => site.image.featureLevel === max);
          }
        }),
    };
  },
};
