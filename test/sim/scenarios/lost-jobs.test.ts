// Jobs that were locked for a live worker, which never received them, do not wait for their locks.

import { expect, test } from "vitest";
import { inJobWorld } from "./job-world.ts";

test.each([1, 3])(
  "with %i brokers, a worker returns a job whose response was lost, and keeps its running one",
  (brokers) =>
    inJobWorld({ brokers }, async ({ cluster, varve, run, work, ran }) => {
      const done = Promise.withResolvers<void>();
      const counts = [];
      const stop = await work(
        (job) => {
          counts.push(job.deliveryCount);
          return job.text() === "running" ? done.promise : undefined;
        },
        { lockMs: 300_000 },
      );
      await run(varve.send("t", { value: "running", partition: 0 }));
      await run(varve.send("t", { value: "lost", partition: 0 }, { delayMs: 500 }));
      const { leader } = (await run(varve.admin.describeTopic("t"))).partitions[0];
      const nodes = Array.from({ length: brokers }, (_, at) => at + 1);
      cluster.partition([], nodes);
      await cluster.pass(1_000);
      expect(ran).toEqual(["running"]);
      cluster.kill(leader);
      cluster.heal();
      await cluster.restart(leader);
      await cluster.pass(15_000);
      expect({ ran, counts }).toEqual({ ran: ["running", "lost"], counts: [1, 1] });
      done.resolve();
      await stop();
    }),
);
