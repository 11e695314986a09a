// Compile-time checks of durable steps: a wrong event name or wrong data fails to compile.

import {
  type AddedJob,
  defineQueue,
  type JobDefinitions,
  type JobHandle,
  type Queue,
  type QueueDefinition,
  type QueueJobOf,
  type Stored,
  type Varve,
} from "@varve/client";
import { fakeJob } from "@varve/testing";
import { expectTypeOf, test } from "vitest";
import { z } from "zod";

const jobs = { pay: { data: z.object({ amount: z.number() }), result: z.string() } };
const events = { shipped: z.object({ at: z.iso.date().transform((text) => new Date(text)) }), poked: z.unknown() };
const orders = defineQueue("orders", { steps: true, jobs, events });

/** The body is only compiled. */
function compiles(name: string, body: (varve: Varve, job: QueueJobOf<typeof orders, "pay">) => unknown): void {
  test(name, () => expectTypeOf(body).toBeFunction());
}

compiles("waitFor takes a declared event, and gives its schema's output", async (varve, job) => {
  expectTypeOf(await job.waitFor("shipped")).toEqualTypeOf<{ at: Date }>();
  expectTypeOf(await job.waitFor("shipped", { timeoutMs: 5 })).toEqualTypeOf<{ at: Date } | undefined>();
  // @ts-expect-error
  await job.waitFor("lost");
  void varve.queue("q", { steps: true, events }).work({
    any: async (other) => expectTypeOf(await other.waitFor("shipped")).toEqualTypeOf<{ at: Date }>(),
  });
});

compiles("notify, encodeEvent and a fake job take a declared event with its schema's input", async (varve) => {
  const added = await varve.queue(orders).add("pay", { amount: 1 });
  await added.notify("shipped", { at: "2026-01-02" });
  await added.notify("poked");
  await orders.encodeEvent("a", "shipped", { at: "2026-01-02" });
  const fields = { name: "pay", data: { amount: 1 } } as const;
  await fakeJob(orders, { ...fields, events: [{ name: "shipped", data: { at: "2026-01-02" } }, { name: "poked" }] });
  // @ts-expect-error
  await added.notify("shipped", { at: new Date() });
  // @ts-expect-error
  await varve.queue(orders).job("a").notify("shipped");
  // @ts-expect-error
  await varve.queue(orders).job("a", "pay").notify("lost");
  // @ts-expect-error
  await orders.encodeEvent("a", "lost");
  // @ts-expect-error
  await orders.encodeEvent("a", "shipped", {});
  // @ts-expect-error
  await fakeJob(orders, { ...fields, events: [{ name: "shipped" }] });
});

compiles("a queue without events takes any", async (varve) => {
  const queue = varve.queue("q", { steps: true, jobs });
  await queue.job("a").notify("any", { at: 1 });
  await varve.job("q", { jobId: "a" }).notify("any");
  void queue.work({ pay: async (job) => String(expectTypeOf(await job.waitFor("any")).toBeUnknown()) });
});

compiles("a step resolves with its result as it is stored", async (_, job) => {
  expectTypeOf(await job.step("a", async () => ({ at: new Date(), ids: [1] }))).toEqualTypeOf<{
    at: string;
    ids: number[];
  }>();
  expectTypeOf(await job.step("b", () => {})).toBeVoid();
  expectTypeOf(await job.step("c", () => ({ at: "" }), { result: events.shipped })).toEqualTypeOf<{ at: Date }>();
  // @ts-expect-error
  await job.step("d", () => 7, { result: events.shipped });
  type Id = string & { readonly brand: "id" };
  type Tree = string | Tree[] | { [name: string]: Tree };
  expectTypeOf<Stored<{ id: Id; at?: Date | null }>>().toEqualTypeOf<{ id: Id; at?: string | null }>();
  expectTypeOf<Stored<[Date, 1]>>().toEqualTypeOf<[string, 1]>();
  expectTypeOf<Stored<Tree>>().toExtend<Tree>();
  expectTypeOf<Stored<Buffer>>().toEqualTypeOf<Uint8Array>();
  expectTypeOf<Stored<unknown>>().toBeUnknown();
});

compiles("a queue with events and its handles have the plain types too", async (varve) => {
  const queue = varve.queue(orders);
  const added = await queue.add("pay", { amount: 1 });
  return [
    queue satisfies Queue,
    orders satisfies QueueDefinition,
    added satisfies AddedJob<string>,
    added satisfies JobHandle,
    queue.job("a") satisfies JobHandle,
  ];
});

compiles("generic code that knows no events keeps its types", () => [
  <Jobs extends JobDefinitions>(varve: Varve, given: Jobs): Queue<Jobs> => varve.queue("q", { jobs: given }),
  <Jobs extends JobDefinitions>(given: Jobs): QueueDefinition<Jobs> => defineQueue("q", { jobs: given }),
  <Jobs extends JobDefinitions>(queue: Queue<Jobs>): JobHandle => queue.job("a"),
  <Jobs extends JobDefinitions>(queue: Queue<Jobs>): Promise<AddedJob[]> => queue.addBulk([]),
]);
