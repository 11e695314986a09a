// The cluster starts at an earlier feature level, and a rolling restart raises it.

import { supportedFeatureLevels } from "@varve/model";
import type { ProductEvent } from "../event.ts";
import { restart } from "./restart.ts";

/** The first level with the catalog, and so with gateways, schedules and the registry. */
const levelMin = 5;

export const risingLevel: ProductEvent = {
  name: "rising-level",
  cost: "the delays of its restarts",
  start(product, random) {
    const { max } = supportedFeatureLevels;
    const needed = [...product.plan.workloads, ...product.plan.events].map(
      ({ featureLevel = levelMin }) => featureLevel,
    );
    product.featureLevelMax = Math.max(random.integer(levelMin, max - 1), ...needed);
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
