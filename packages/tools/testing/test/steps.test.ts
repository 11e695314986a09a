// Handlers with durable steps, on a fake job and on the virtual clock.

import { defineQueue, type QueueJobOf, StepError } from "@varve/client";
import { expect, test } from "vitest";
import { z } from "zod";
import { fakeJob, startCluster } from "../src/index.ts";

const dayMs = 86_400_000;
const orders = defineQueue("orders", { steps: true, events: { shipped: z.object({ at: z.coerce.date() }) } });
const shipped = { name: "shipped", data: { at: "2026-01-02" } } as const;
const parcel = { at: new Date("2026-01-02") };

async function pay(job: Pick<QueueJobOf<typeof orders, string>, "step" | "sleep" | "waitFor">): Promise<string> {
  await job.step("charge", () => ({ at: new Date(0) }));
  if (await job.waitFor("shipped", { timeoutMs: 3 * dayMs })) return "shipped";
  await job.sleep("grace", dayMs);
  return job.step("refund", () => "refunded");
}

test("a fake job takes its given events or times out, and lists its calls with their stored values", async () => {
  const [early, late] = [
    await fakeJob(orders, { name: "pay", events: [shipped] }),
    await fakeJob(orders, { name: "pay" }),
  ];
  expect([await pay(early), await pay(late)]).toEqual(["shipped", "refunded"]);
  expect(early.steps).toEqual([
    { kind: "step", name: "charge", result: { at: "1970-01-01T00:00:00.000Z" } },
    { kind: "wait", name: "shipped", durationMs: 3 * dayMs, result: parcel },
  ]);
  expect(late.steps.map(({ name }) => name)).toEqual(["charge", "shipped", "grace", "refund"]);
});

test("a fake job's step gets its key, has its result schema, and throws a StepError", async () => {
  const job = await fakeJob(orders, { name: "pay", idempotencyKey: "k" });
  expect(await job.step("a b", (step) => step.idempotencyKey)).toBe("k:a%20b");
  expect(await job.step("date", () => "2026-01-02", { result: z.coerce.date() })).toEqual(parcel.at);
  const declined = Object.assign(new RangeError("declined"), { code: 402 });
  const error = await job.step("charge", () => Promise.reject(declined)).catch((thrown) => thrown);
  expect(error).toBeInstanceOf(StepError);
  expect(error.cause).toMatchObject({ name: "RangeError", message: "declined", code: 402 });
  expect(job.steps.at(-1)).toEqual({ kind: "step", name: "charge", error: "declined" });
});

test("a race on a fake job has the winner that it would have in a worker", async () => {
  const job = await fakeJob(orders, { name: "pay", events: [shipped] });
  const sleep = (name: string, durationMs: number) => job.sleep(name, durationMs).then(() => name);
  expect(await Promise.race([sleep("a", 5), job.waitFor("shipped")])).toEqual(parcel);
  expect(await Promise.race([job.waitFor("shipped", { name: "again" }), sleep("b", 9), sleep("c", 8)])).toBe("c");
  const slow = () => new Promise((done) => setTimeout(done, 5, "step"));
  expect(await Promise.race([sleep("d", dayMs), job.step("slow", slow)])).toBe("step");
});

test("a failure on a fake job waits for the steps beside it, as in a worker", async () => {
  const job = await fakeJob(orders, { name: "pay" });
  const done: string[] = [];
  const slow = (name: string) =>
    job.step(name, () => new Promise((end) => setTimeout(end, 5))).then(() => done.push(name));
  const both = Promise.all([job.step("a", () => Promise.reject(new Error("down"))), slow("b").then(() => slow("c"))]);
  await expect(both).rejects.toThrow("down");
  expect(done).toEqual(["b", "c"]);
});

test("a fake job rejects the mistakes that a worker would, and an endless wait", async () => {
  const job = await fakeJob(orders, { name: "pay" });
  await job.step("charge", () => {});
  await expect(job.step("charge", () => {})).rejects.toThrow('two steps named "charge"');
  await expect(job.step("map", () => new Map())).rejects.toThrow("cannot be stored");
  await expect(job.step("outer", () => job.sleep("inner", 1))).rejects.toThrow("steps do not nest");
  await expect(job.waitFor("lost" as never)).rejects.toThrow('no event named "lost"');
  await expect(job.waitFor("shipped")).rejects.toThrow("pass it to fakeJob in events");
  await expect(fakeJob(orders, { name: "pay", events: [{ name: "shipped", data: 7 as never }] })).rejects.toThrow(
    "invalid",
  );
  await expect(fakeJob(defineQueue("mail"), { name: "a", events: [shipped] })).rejects.toThrow("steps: true");
});

test("days of waiting and sleeping simulate only minutes, and drained follows them", async () => {
  await using cluster = await startCluster({ brokers: 1, clock: "virtual" });
  const varve = await cluster.connect();
  const queue = varve.queue(orders);
  await cluster.run(queue.work({ pay }).ready());
  const [early, late] = await cluster.run(queue.addBulk(["early", "late"].map((id) => ({ name: "pay", id }))));
  await cluster.drained("orders", { ignoreDelayed: true });
  await expect(cluster.drained("orders", { timeoutMs: 100 })).rejects.toThrow("2 delayed");
  await cluster.pass(3 * dayMs - 60_000);
  await cluster.run(early!.notify("shipped", shipped.data));
  await cluster.drained("orders", { ignoreDelayed: true });
  expect(await cluster.run(early!.status())).toMatchObject({ state: "accepted", result: "shipped" });
  await cluster.drained("orders", { timeoutMs: 2 * dayMs });
  expect(await cluster.run(late!.status())).toMatchObject({ state: "accepted", result: "refunded" });
  // Monotonic time counts what was simulated, and so the test's cost.
  expect(varve.raw.ports.clock.monotonicMs()).toBeLessThan(1_200_000);
}, 60_000);
