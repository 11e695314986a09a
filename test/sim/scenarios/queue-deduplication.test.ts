// The deduplication modes of queue objects.

import { expect, test } from "vitest";
import { queueWorld } from "./queue-world.ts";

async function syncWorld(options = {}) {
  const world = await queueWorld(options);
  const queue = world.varve.queue("q");
  const ran: unknown[] = [];
  const sync = async (job) => {
    ran.push(job.data);
    await world.sleep(1_000);
    return job.data;
  };
  const add = (data, mode, options = {}) =>
    world.run(queue.add("sync", data, { deduplication: { id: "a", mode }, ...options }));
  return {
    ...world,
    queue,
    ran,
    add,
    work: (concurrency = 4) => world.run(queue.work({ sync }, { concurrency }).ready()),
  };
}

test("drop skips a job while another with its id is unfinished, and no longer", async () => {
  await using world = await syncWorld();
  await world.work();
  const [first, second] = [await world.add(1, "drop"), await world.add(2, "drop")];
  expect([first.outcome, second.outcome]).toEqual(["added", "dropped"]);
  expect(await world.run(second.result())).toBe(1);
  expect((await world.add(3, "drop")).outcome).toBe("added");
  await world.cluster.pass(2_000);
  expect(world.ran).toEqual([1, 3]);
});

test("each debounced burst runs once, with its last value, a delay after its last job", async () => {
  await using world = await syncWorld();
  await world.work();
  for (const burst of [10, 20]) {
    const added = [];
    for (const step of [1, 2, 3]) {
      added.push(await world.add(burst + step, "debounce", { delayMs: 1_500 }));
      await world.cluster.pass(1_000);
    }
    expect(added.map(({ outcome }) => outcome)).toEqual(["added", "replaced", "replaced"]);
    expect(world.ran).not.toContain(burst + 3);
    expect(await world.run(added[0]!.result())).toBe(burst + 3);
  }
  expect(world.ran).toEqual([13, 23]);
});

test("replace keeps the time of the waiting job", async () => {
  await using world = await syncWorld();
  await world.work();
  await world.add(1, "replace", { delayMs: 1_500 });
  await world.cluster.pass(1_000);
  await world.add(2, "replace", { delayMs: 1_500 });
  await world.cluster.pass(700);
  expect(world.ran).toEqual([2]);
});

test("keepLast runs the first and the last job, one after the other, across a failover", async () => {
  await using world = await syncWorld({ brokers: 3 });
  const finish = Promise.withResolvers<void>();
  void world.queue.work({ sync: (job) => world.ran.push(job.data) && finish.promise }, { concurrency: 4 });
  await world.add(1, "keepLast");
  await world.cluster.pass(500);
  expect((await world.add(2, "keepLast")).outcome).toBe("held");
  await world.failOver();
  expect((await world.add(3, "keepLast")).outcome).toBe("replaced");
  expect(world.ran).toEqual([1]);
  finish.resolve();
  await world.cluster.pass(1_000);
  expect(world.ran).toEqual([1, 3]);
});

test("a replacement keeps its place in the backlog", async () => {
  await using world = await syncWorld();
  await world.add(1, "keepLast");
  await world.run(world.queue.add("sync", "other"));
  await world.add(2, "keepLast");
  await world.work(1);
  await world.cluster.pass(3_000);
  expect(world.ran).toEqual([2, "other"]);
});

test("a redriven job does not replace a newer one", async () => {
  await using world = await syncWorld();
  const worker = world.queue.work({ sync: (job) => job.reject("down") });
  await expect(world.run((await world.add(1, "keepLast")).result())).rejects.toThrow("down");
  worker.close();
  await world.run(worker);
  await world.add(2, "keepLast", { delayMs: 5_000 });
  await world.run(world.queue.redrive());
  await world.work();
  await world.cluster.pass(7_000);
  expect(world.ran).toEqual([1, 2]);
});

test("the handle of a replaced job cancels its replacement", async () => {
  await using world = await syncWorld();
  const first = await world.add(1, "debounce", { delayMs: 5_000 });
  await world.add(2, "debounce", { delayMs: 5_000 });
  expect(await world.run(first.cancel())).toEqual({ changed: true, outcome: "cancelled" });
  expect(await world.run(world.queue.counts())).toMatchObject({ depth: 0, deduplicated: 1, cancelled: 1 });
});

test("a job with a known id is dropped, and its receipt says so", async () => {
  await using world = await syncWorld();
  const added = await world.run(world.queue.addBulk([1, 2].map((data) => ({ name: "sync", data, id: "a" }))));
  expect(added.map(({ outcome }) => outcome)).toEqual(["added", "dropped"]);
});

test("a held job replaces the running one once that is postponed, and waits in its place", async () => {
  await using world = await syncWorld();
  const sync = async (job) => {
    world.ran.push(job.data);
    await world.sleep(1_000);
    return job.data === 1 ? job.postpone({ delayMs: 60_000 }) : job.data;
  };
  void world.queue.work({ sync });
  const first = await world.add(1, "keepLast");
  await world.cluster.pass(500);
  expect((await world.add(2, "keepLast")).outcome).toBe("held");
  await world.cluster.pass(59_000);
  expect(world.ran).toEqual([1]);
  await world.cluster.pass(3_000);
  expect(world.ran).toEqual([1, 2]);
  expect(await world.run(first.status())).toMatchObject({ state: "deduplicated", duplicateOf: { offset: 1 } });
});

test.each(["keepLast", "replace"])("%s passes a postponement on, across a failover", async (mode) => {
  await using world = await syncWorld({ brokers: 3 });
  void world.queue.work({ sync: (job) => world.ran.push(job.data) === 1 && job.postpone({ delayMs: 60_000 }) });
  for (let update = 0; update <= 15; update += 1) {
    await world.add(update, mode);
    await (update === 7 ? world.failOver() : world.cluster.pass(1_000));
  }
  expect(world.ran).toEqual([0]);
  await world.cluster.pass(35_000);
  expect(world.ran).toEqual([0, 15]);
});

test("steady updates run after the longest wait of their debounce, across a failover", async () => {
  await using world = await syncWorld({ brokers: 3 });
  await world.work();
  const deduplication = { id: "a", mode: "debounce", maxWaitMs: 50_000 };
  for (let update = 0; update < 9; update += 1) {
    await world.add(update, "debounce", { deduplication, delayMs: 30_000 });
    await (update === 1 ? world.failOver() : world.cluster.pass(15_000));
  }
  expect(world.ran).toEqual([3, 7]);
});

test.each([
  ["an id", (id) => ({ id })],
  ["a debounce id", (id) => ({ deduplication: { id, mode: "debounce" }, delayMs: 5_000 })],
])(
  "two job names with %s fail or warn, from one client or two, and ids with the name run both",
  async (_, optionsOf) => {
    await using world = await syncWorld();
    const other = (await world.connect()).queue("q");
    for (const [id, second] of Object.entries({ u1: world.queue, u2: other })) {
      await world.run(world.queue.add("welcome", 1, optionsOf(id)));
      const adding = world.run(second.add("invoice", 2, optionsOf(id)));
      if ("id" in optionsOf(id)) {
        await expect(adding).rejects.toThrow(/invoice.*welcome.*put the name into the id/);
        continue;
      }
      await adding;
      await world.cluster.pass(500);
      expect(world.warnings.splice(0)).toEqual([
        expect.stringMatching(/welcome and invoice.*put the name into the id/),
      ]);
    }
    void other.work({ welcome: () => "welcomed", invoice: () => "billed" });
    const added = await world.run(
      other.addBulk(["welcome", "invoice"].map((name) => ({ name, ...optionsOf(`${name}:u3`) }))),
    );
    expect(await world.run(Promise.all(added.map((job) => job.result())))).toEqual(["welcomed", "billed"]);
  },
);

test("a redrive counts and warns of the jobs that a newer one may have overtaken, also after a second failure", async () => {
  await using world = await queueWorld();
  const queue = world.varve.queue("q");
  void queue.work({ sync: (job) => job.reject("down") });
  await world.run(queue.add("sync", 1, { deduplication: { id: "a", mode: "keepLast" } }));
  await world.run(queue.add("sync", 2));
  for (const dryRun of [true, false, false]) {
    await world.cluster.pass(1_000);
    const result = await world.run(world.varve.admin.queues.redrive("q", { dryRun }));
    expect(result).toMatchObject({ redriven: 2, maybeOutdated: 1 });
    expect(world.warnings.splice(0)).toEqual([expect.stringContaining('deduplication id (1, such as "a")')]);
  }
});
