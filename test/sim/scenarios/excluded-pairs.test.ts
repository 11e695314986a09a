// The product rejects each pair of workload and event that the seeds leave out.

import { expect, test } from "vitest";
import { exclusions } from "../product/exclusions.ts";
import { planOf } from "../product/plan.ts";
import { productSeed } from "../product/run.ts";
import { runPlan } from "../run-seed.ts";

/** What each event would do to a workload. */
const changes = {
  "added-partitions": (admin, workload) =>
    admin.createPartitions(["keys", "steps"].includes(workload) ? workload : `${workload}.sales`, 3),
  tiering: (admin, workload) => admin.alterConfigs(workload, { set: { "remote.storage.enable": true } }),
};

const pairs = exclusions.flatMap(({ workloads, ...rest }) => workloads.map((workload) => ({ workload, ...rest })));

test.each(pairs)("$workload with $event ends with a clear error", async ({ workload, event, error }) => {
  const { workloads, events } = planOf([workload, event]);
  const start = (product) => ({
    async run() {
      const { admin } = await product.connectAs(undefined, product.site);
      await changes[event](admin, workload).catch(({ code, message }) => product.report(`${code}: ${message}`));
      await product.sleep(30_000);
    },
  });
  const { outcome } = await runPlan(1, productSeed({ workloads, events: [{ ...events[0], start }] }));
  expect(outcome.violations).toEqual([expect.stringMatching(error)]);
});
