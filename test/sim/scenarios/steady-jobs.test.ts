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

test.each([1, 2, 3])("a steady stream of cancels delays no job, and only the committed ones count (seed %i)", (seed) =>
  inSmallCluster(
    seed,
    3,
    async ({ world, varve }) => {
      const queue = varve.queue("q");
      const waitsMs: number[] = [];
      const started: string[] = [];
      const job = ({ id, data }) => void (id?.startsWith("gone") ? started.push(id) : waitsMs.push(world.nowMs - data));
      const worker = queue.work({ job }, { concurrency: 200 });
      await world.run(worker.ready(), 60_000);
      await world.run(queue.add("job", world.nowMs).then((added) => added.result()));
      waitsMs.length = 0;
      const addAndCancel = (id) =>
        varve.transaction(async (tx) => {
          await queue.add("job", 0, { id, tx });
          await queue.job(id).cancel({ tx });
        });
      const abortCancel = (id) =>
        varve
          .transaction((tx) =>
            queue
              .job(id)
              .cancel({ tx })
              .then(() => Promise.reject(new Error("abort"))),
          )
          .catch(() => {});
      const cancels = [];
      for (let at = 0; at < 300; at += 1) {
        void queue.add("job", world.nowMs, { id: `${at}` });
        if (at % 3 === 0) cancels.push(addAndCancel(`gone-${at}`), abortCancel(`${at}`));
        await world.runFor(10);
      }
      await world.run(Promise.all(cancels), 60_000);
      await world.runFor(1_000);
      expect([waitsMs.length, started]).toEqual([300, []]);
      expect(Math.max(...waitsMs)).toBeLessThan(1_000);
      worker.close();
      await world.run(worker);
    },
    farApart,
  ),
);
