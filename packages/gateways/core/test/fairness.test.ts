// How users and addresses share a node's pools and queues.

import { expect, test } from "vitest";
import { FairQueue } from "../src/fairness/fair-queue.ts";
import { FairPool, holderOf, subscribedTopicsMax, subscriptionFiltersMax } from "../src/index.ts";
import { startRig } from "./subscription-rig.ts";

function fill(pool: FairPool, holder: string): number {
  for (let taken = 0; ; taken += 1) {
    try {
      pool.take(holder, 1);
    } catch {
      return taken;
    }
  }
}

test("the only user can subscribe again, but no further, while the budget rejects new state", () => {
  const pool = new FairPool("subscriptions", 100);
  pool.take("a", 10);
  const gate = {
    rejectionOfNew: () => ({ code: "POLICY_VIOLATION", message: "full" }) as const,
    rejectionOfGrowth: () => undefined,
    wouldReject: (kind: string) => kind === "new",
  };
  pool.chargeTo({ add() {}, gate: () => gate }, "subscriptions", 1);
  pool.release("a", 10);
  expect(fill(pool, "a")).toBe(10);
});

test("each greedy holder leaves a part for the next, and the total stays bounded", () => {
  const pool = new FairPool("seats", 100);
  expect([..."abcdefgh"].map((holder) => fill(pool, holder))).toEqual([100, 25, 13, 6, 3, 2, 1, 0]);
  expect(() => pool.take("a", 1)).toThrow("a has used up its share of this node's seats, with 100 of the 150 in use");
  expect(() => pool.take("h", 1)).toThrow(
    expect.objectContaining({
      message: expect.stringMatching(/^other callers have/),
      help: "Retry shortly, or use another node.",
    }),
  );
});

test("a shared unit counts once, and joining cannot take a holder past the limit", () => {
  const pool = new FairPool("topics", 2);
  const leases = [
    pool.share("a", "x"),
    pool.share("a", "x"),
    pool.share("a", "y"),
    pool.share("b", "z"),
    pool.share("c", "x"),
  ];
  expect(pool.total).toBe(3);
  expect(() => pool.share("a", "z")).toThrow("its share");
  for (const lease of [...leases, ...leases]) lease[Symbol.dispose]();
  expect([pool.total, fill(pool, "a")]).toEqual([0, 2]);
});

test("a share belongs to the user, or without a login to the address", () => {
  expect(holderOf({ user: "ann", mechanism: "PLAIN", host: "10.0.0.1" })).toBe("user ann");
  expect(holderOf({ user: "ANONYMOUS", mechanism: "none", host: "" }, "10.0.0.1")).toBe("address 10.0.0.1");
});

test("holders take turns in a queue, also with two readers", () => {
  const queue = new FairQueue<string>();
  for (const item of ["a1", "a2", "a2", "a3", "a4", "b1", "c1", "c2"]) queue.add(item[0]!, item);
  const readers = [queue.drain(), queue.drain()];
  const items = Array.from({ length: queue.size }, (_, at) => readers[at % 2]!.next().value);
  expect([items, queue.size]).toEqual([["a1", "b1", "c1", "a2", "c2", "a3", "a4"], 0]);
});

test("a user who streams the most topics allowed leaves some for another", async () => {
  const { change, varve, listen, send, settle } = await startRig();
  const names = Array.from({ length: subscribedTopicsMax }, (_, at) => `${at % 2 === 0 ? "even" : "odd"}-${at}`);
  await change(varve.admin.createTopics([...names, "orders"].map((name) => ({ name, partitions: 1 }))));
  for (const pattern of ["even-*", "odd-*"]) await listen({ topics: [pattern] });
  await expect(listen({})).rejects.toThrow("user ann has used up its share of this node's streamed topics");
  const other = await listen({}, { user: "bo" });
  await send("orders", ["a"]);
  await settle();
  expect(other.values).toEqual(["a"]);
});

test("complex filters are shared fairly, and simple ones are not counted", async () => {
  const { create, listen, send, settle } = await startRig();
  await create("orders");
  const complex = (at: number) => ({ filter: `value.exists(item, item == ${at})` });
  const many = (query: (at: number) => object) =>
    Promise.all(Array.from({ length: subscriptionFiltersMax }, (_, at) => listen(query(at))));
  await many(complex);
  await expect(listen(complex(-1))).rejects.toThrow("user ann has used up its share of this node's complex filters");
  const simple = await many((at) => ({ filter: `text == "[-${at}]"` }));
  const other = await listen(complex(-1), { user: "bo" });
  await send("orders", ["[-1]"]);
  await settle();
  expect([other.values, simple[1]!.values, simple[2]!.values]).toEqual([["[-1]"], ["[-1]"], []]);
});
