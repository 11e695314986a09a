// Jobs that were delivered before their locks were stored, when their leader or coordinator fails.

import { expect, test } from "vitest";
import { inJobWorld, type JobWorld } from "./job-world.ts";

/** A partition that the coordinator does not lead. */
async function placeOf({ varve, run, coordinator }: JobWorld) {
  const node = await coordinator();
  const { partitions } = await run(varve.admin.describeTopic("t"));
  const { partition, leader } = partitions.find(({ leader }) => leader !== node)!;
  return { partition, leader: leader!, coordinator: node };
}

test.each(["leader", "coordinator"] as const)("a job keeps its lock and its key if the %s dies as it starts", (role) =>
  inJobWorld({ brokers: 3 }, async (world) => {
    const { cluster, varve, run, work, ran } = world;
    const place = await placeOf(world);
    const send = (value: string) => run(varve.send("t", { key: "k", value, partition: place.partition }));
    const done = Promise.withResolvers<void>();
    const handler = (job) => {
      if (job.text() !== "held") return;
      cluster.kill(place[role]);
      return done.promise;
    };
    const stops = [await work(handler, { orderBy: "key" }), await work(handler, { orderBy: "key" })];
    await send("first");
    await cluster.pass(100);
    await send("held");
    await cluster.pass(100);
    await send("next");
    await cluster.pass(90_000);
    expect(ran).toEqual(["first", "held"]);
    done.resolve();
    await cluster.pass(2_000);
    expect(ran).toEqual(["first", "held", "next"]);
    for (const stop of stops) await stop();
  }),
);

test.each(["returns", "throws"])(
  "a named job that %s runs by its options if its leader loses power as it starts",
  (ending) =>
    inJobWorld({ brokers: 3, queue: false }, async ({ cluster, varve, run }) => {
      const queue = varve.queue("named");
      await run(queue.ready());
      const { leader } = (await run(varve.admin.describeTopic("named"))).partitions[0]!;
      const deliveries: number[] = [];
      const done = Promise.withResolvers<void>();
      const held = async (job) => {
        if (deliveries.push(job.deliveryCount) === 1) cluster.kill(leader!, "power");
        await done.promise;
        if (ending === "throws") throw new Error("failed");
        return 42;
      };
      const workers = [1, 2].map(() => queue.work({ first() {}, held }, { concurrency: 4, onError() {} }));
      await run(queue.add("first", null));
      await cluster.pass(100);
      const handle = await run(queue.add("held", null, { retry: { attempts: 2 } }));
      await cluster.pass(90_000);
      expect(deliveries).toEqual([1]);
      done.resolve();
      const outcome = await run(handle.result().catch(() => "failed"));
      expect({ outcome, deliveries }).toEqual(
        ending === "throws" ? { outcome: "failed", deliveries: [1, 2] } : { outcome: 42, deliveries: [1] },
      );
      for (const worker of workers) worker.close();
      await run(Promise.all(workers));
    }),
);

test("jobs that arrive while the coordinator fails over wait for no lock", () =>
  inJobWorld({ brokers: 3 }, async (world) => {
    const { cluster, varve, run, work, ran } = world;
    const { partition, coordinator } = await placeOf(world);
    const send = (value: string) => run(varve.send("t", { value, partition }));
    const stop = await work();
    await send("first");
    await cluster.pass(100);
    cluster.kill(coordinator);
    for (const value of ["a", "b", "c"]) await send(value);
    await cluster.pass(15_000);
    expect(ran).toEqual(["first", "a", "b", "c"]);
    await stop();
  }));

test("a leader that hands over while it waits for a new coordinator frees its reserved jobs", () =>
  inJobWorld({ brokers: 3 }, async (world) => {
    const { cluster, varve, run, work, ran } = world;
    const { partition, leader, coordinator } = await placeOf(world);
    const successor = [1, 2, 3].find((id) => id !== leader && id !== coordinator)!;
    const send = (value: string) => run(varve.send("t", { value, partition }));
    const moveTo = (...replicas: number[]) =>
      run(varve.admin.reassignPartitions([{ topic: "t", partition, replicas }]));
    await moveTo(leader, successor);
    const stop = await work();
    await send("first");
    await cluster.pass(100);
    cluster.kill(coordinator);
    await send("delivered");
    await cluster.pass(50);
    await send("reserved");
    await moveTo(successor, leader);
    await run(varve.admin.electLeaders([{ topic: "t", partition }], "preferred"));
    await cluster.pass(10_000);
    expect(ran).toEqual(["first", "delivered", "reserved"]);
    await stop();
  }));

test("a former leader frees the reserved job that it never delivered, and not the running one", () =>
  inJobWorld({ brokers: 3 }, async (world) => {
    const { cluster, varve, run, work, ran } = world;
    const { partition, leader } = await placeOf(world);
    const send = (value: string) => run(varve.send("t", { value, partition }));
    const done = Promise.withResolvers<void>();
    const handler = (job) => (job.text() === "held" ? done.promise : undefined);
    const stopBusy = await work(handler, { concurrency: 1, prefetch: 0 });
    await send("first");
    await cluster.pass(100);
    await send("held");
    await send("next");
    cluster.pause(leader, 10_000);
    const stop = await work(handler);
    await cluster.pass(12_000);
    expect(ran).toEqual(["first", "held", "next"]);
    done.resolve();
    await stopBusy();
    await stop();
  }));

test("a pause that cannot reach a leader outlasts its reservation", () =>
  inJobWorld({ brokers: 3 }, async (world) => {
    const { cluster, varve, run, work } = world;
    const { partition, leader } = await placeOf(world);
    const stop = await work();
    await run(varve.send("t", { value: "first", partition }));
    await cluster.pass(100);
    cluster.kill(leader);
    const startMs = cluster.now();
    await run(varve.admin.queues.configure("g", { set: { "share.paused": "true" } }));
    expect(cluster.now() - startMs).toBeGreaterThanOrEqual(2_000);
    await stop();
  }));

test.each(["kill", "stop"] as const)("a key's jobs stay in order after a %s right behind their sends", (end) =>
  inJobWorld({}, async ({ cluster, varve, run, work, ran }) => {
    const done = Promise.withResolvers<void>();
    const stop = await work(() => done.promise, { orderBy: "key" });
    const values = ["1", "2", "3", "4"];
    for (const value of values) {
      if (value === "4") await cluster.pass(100);
      await run(varve.send("t", { key: "k", value }));
    }
    await cluster[end](1);
    await cluster.restart(1);
    await cluster.pass(2_000);
    done.resolve();
    await cluster.pass(5_000);
    expect(ran).toEqual(values);
    await stop();
  }),
);

test("after a clean stop, a reserved job that nobody has does not wait", () =>
  inJobWorld({}, async ({ cluster, varve, run, work, ran }) => {
    const stop = await work();
    await run(varve.send("t", { value: "first", partition: 0 }));
    await cluster.pass(100);
    await stop();
    await run(varve.send("t", { value: "second", partition: 0 }));
    await cluster.stop(1);
    await cluster.restart(1);
    const stopNext = await work();
    await cluster.pass(2_000);
    expect(ran).toEqual(["first", "second"]);
    await stopNext();
  }));

test("an ordered queue goes on soon after a crash", () =>
  inJobWorld({}, async ({ cluster, varve, run, work, ran }) => {
    const send = (value: string) => run(varve.send("t", { key: "k", value }));
    const stop = await work(undefined, { orderBy: "key" });
    await send("first");
    await cluster.pass(100);
    await stop();
    await send("second");
    await cluster.kill(1);
    await cluster.restart(1);
    await send("third");
    const stopNext = await work(undefined, { orderBy: "key" });
    await cluster.pass(3_000);
    expect(ran).toEqual(["first", "second", "third"]);
    await stopNext();
  }));
