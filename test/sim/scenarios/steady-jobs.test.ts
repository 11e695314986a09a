// Senders that never pause, beside a leader whose reads of job ids each wait for the queue's coordinator.

import { healthyNetwork, noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { inSmallCluster } from "./small-world.ts";

const farApart = { ...noFaults, network: { ...healthyNetwork, delayMsMin: 10, delayMsMean: 2 } };

test.each([
  ["ids", (at) => ({ id: `${at}` })],
  ["ids and priorities", (at) => ({ id: `${at}`, priority: at % 3 })],
])("jobs with %s do not wait for the jobs that keep coming after them", (_, optionsOf) =>
  inSmallCluster(
    1,
    3,
    async ({ world, varve }) => {
      const queue = varve.queue("q");
      const waitsMs: number[] = [];
      const worker = queue.work({ job: (job) => void waitsMs.push(world.nowMs - job.data) }, { concurrency: 200 });
      await world.run(worker.ready(), 60_000);
      await world.run(queue.add("job", world.nowMs).then((job) => job.result()));
      waitsMs.length = 0;
      for (let at = 0; at < 400; at += 1) {
        void queue.add("job", world.nowMs, optionsOf(at));
        await world.runFor(10);
      }
      await world.runFor(1_000);
      expect(waitsMs).toHaveLength(400);
      expect(Math.max(...waitsMs)).toBeLessThan(600);
      worker.close();
      await world.run(worker);
    },
    farApart,
  ),
);
