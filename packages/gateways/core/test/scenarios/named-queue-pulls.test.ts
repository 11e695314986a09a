// Receiving and settling the jobs of named queues: locks, long polls, order per key and failovers.

import type { PulledJob } from "@varve/gateway";
import { queueHeaders, queueTopicName } from "@varve/model";
import { expect, test, vi } from "vitest";
import { callerOf, quotaOf } from "../../../../../test/sim/scenarios/gateway-world.ts";
import { numbered } from "../../../../../test/sim/scenarios/steps.ts";
import { bothRoles } from "../../../../../test/sim/server-plans.ts";
import { ann, inNamedWorld, receiptsOf, signal, specOf, valuesOf } from "./named-queues-world.ts";

const single = { shape: [bothRoles] };
const accept = { kind: "accept" } as const;
const ordered = { "share.order": "key" };

test("a lock lasts as long as was asked, and each expiry counts towards the dead letter", () =>
  inNamedWorld(single, async ({ registry, create, send, receive, run, pass, values }) => {
    await create(1, "dead");
    const settings = { "share.delivery.count.limit": "4", "errors.deadletterqueue.topic.name": "dead" };
    const queue = await create(1, "q", specOf("q", settings));
    const settle = (jobs: readonly PulledJob[], how: Parameters<ReturnType<typeof registry>["settle"]>[3]) =>
      run(registry(1).settle(ann, queue, receiptsOf(jobs), how));
    await send(1, queue, ["a", "b", "c"]);
    const first = await run(receive(1, queue, { lockMs: 0 }));
    expect(valuesOf(first)).toEqual(["a", "b", "c"]);
    const second = await run(receive(1, queue, { lockMs: 2_000 }));
    expect(second.map(({ deliveryCount }) => deliveryCount)).toEqual([2, 2, 2]);
    expect(await settle(first, { kind: "renew", lockMs: 1_000 })).toEqual(["stale", "stale", "stale"]);
    expect(await settle(second.slice(0, 1), { kind: "renew", lockMs: 20_000 })).toEqual(["done"]);
    await pass(3_000);
    expect(await settle([second[1]!, second[1]!], accept)).toEqual(["done", "done"]);
    const third = await run(receive(1, queue));
    expect(valuesOf(third)).toEqual(["c"]);
    await settle(third, { kind: "release", delayMs: 5_000 });
    expect(await run(registry(1).counts(ann, queue, signal))).toEqual({ ready: 0, locked: 1, delayed: 1 });
    expect(valuesOf(await run(receive(1, queue, { lockMs: 1_000, waitMs: 6_000 })))).toEqual(["c"]);
    await pass(3_000);
    expect(await values("dead")).toEqual(["c"]);
  }));

test("jobs are counted, purged and delivered again from a time or from offsets", () =>
  inNamedWorld(single, async ({ registry, create, send, receive, run, pass, gateway }) => {
    const named = registry(1);
    const { clock } = gateway(1).ports;
    const queue = await create(1, "q");
    await send(1, queue, ["a", "b"]);
    await run(named.settle(ann, queue, receiptsOf(await run(receive(1, queue, { limit: 1 }))), accept));
    const offsets = await run(named.startOffsets(ann, queue, signal));
    await pass(1_000);
    const timeMs = clock.wallMs();
    await send(1, queue, ["c"]);
    const controlHeaders = [[queueHeaders.deliverAt, String(timeMs + 600_000)] as const];
    await run(named.send(ann, queue, [{ key: null, value: new Uint8Array(1), headers: [], controlHeaders }]));
    expect(await run(named.counts(ann, queue, signal))).toEqual({ ready: 2, locked: 0, delayed: 1 });
    await run(receive(1, queue, { limit: 1 }));
    await run(named.purge(ann, queue, signal));
    expect(await run(named.counts(ann, queue, signal))).toEqual({ ready: 0, locked: 0, delayed: 0 });
    const after = async (target: Parameters<typeof named.reset>[2]) => {
      await run(named.reset(ann, queue, target, signal));
      return valuesOf(await run(receive(1, queue))).join("");
    };
    expect([await after({ timeMs }), await after({ offsets }), await after("earliest")]).toEqual(["c", "bc", "abc"]);
    expect([await after("latest"), await after({ timeMs: timeMs + 60_000 })]).toEqual(["", ""]);
  }));

test("waiting polls share one acquire per leader, are served in turn, and lose no job when they leave", () =>
  inNamedWorld({}, async ({ registry, create, send, receive, run, pass, gateway }) => {
    const queue = await create(1, "q", specOf("q", {}, 6));
    await run(receive(2, queue));
    const take = vi.spyOn(gateway(2).node.connected!.raw.jobs, "take");
    const leavers = Array.from({ length: 1_000 }, () => new AbortController());
    const polls = leavers.map((leaver) => receive(2, queue, { limit: 1, waitMs: 120_000, signal: leaver.signal }));
    await pass(15_000);
    expect(take.mock.calls.length).toBeLessThanOrEqual(4);
    const all = numbered("j", 12);
    await send(3, queue, all, (value) => value);
    const served = (await run(Promise.all(polls.slice(0, 12)))).flat();
    expect(valuesOf(served).sort()).toEqual(all.toSorted());

    const plain = { key: null, value: new TextEncoder().encode("last"), headers: [] };
    await run(
      registry(3)
        .send(ann, queue, [plain])
        .then(() => leavers.map((leaver) => leaver.abort())),
    );
    const early = (await run(Promise.all(polls.slice(12)))).flat();
    const jobs = [...early, ...(await run(receive(1, queue, { waitMs: 2_000 })))];
    expect(jobs.map(({ record, deliveryCount }) => [record.text(), deliveryCount])).toEqual([["last", 1]]);
  }));

test("large polls of a backlog have takes of their own, and wait together once it is gone", () =>
  inNamedWorld(single, async ({ create, send, receive, run, pass, gateway }) => {
    const queue = await create(1, "q");
    await send(1, queue, numbered("j", 1_500));
    const poll = () => receive(1, queue, { limit: 500, waitMs: 60_000 });
    await run(poll());
    const take = vi.spyOn(gateway(1).node.connected!.raw.jobs, "take");
    const polls = [poll(), poll(), poll()];
    await pass(1_000);
    expect(take.mock.calls.map(([, , { waitMs }]) => waitMs > 0)).toEqual([false, false, false, true]);
    await send(1, queue, ["last"]);
    const hands = await run(Promise.all(polls));
    expect(hands.map(({ length }) => length)).toEqual([500, 500, 1]);
  }));

test("concurrent accepts of jobs from different acquires share group commits", () =>
  inNamedWorld(single, async ({ registry, create, send, receive, run, varve }) => {
    const queue = await create(1, "q");
    await send(1, queue, numbered("j", 50));
    const receipts: string[] = [];
    while (receipts.length < 50) receipts.push(...receiptsOf(await run(receive(1, queue, { limit: 1 }))));
    const stateEnd = async () => (await run(varve.admin.listOffsets(queueTopicName, "latest")))[0]!.offset!;
    const before = await stateEnd();
    const results = await run(
      Promise.all(receipts.map((receipt) => registry(1).settle(ann, queue, [receipt], accept))),
    );
    expect(new Set(results.flat())).toEqual(new Set(["done"]));
    expect((await stateEnd()) - before).toBeLessThanOrEqual(4);
  }));

test("the jobs of a key go to one caller, in order", () =>
  inNamedWorld(single, async ({ registry, create, send, receive, run, pass }) => {
    const queue = await create(1, "q", specOf("q", ordered));
    // Once the queue is open on the node, the polls arrive together and share a take.
    await run(receive(1, queue));
    const polls = [3, 3, 3].map((limit) => receive(1, queue, { limit, jobsPerKey: 10, waitMs: 5_000 }));
    await pass(1_000);
    await send(1, queue, ["a0", "b0", "a1", "a2", "b1", "a3", "a4"], (value) => value[0]!);
    const hands = await run(Promise.all(polls));
    expect(hands.map(valuesOf)).toEqual([["a0", "a1", "a2"], ["b0", "b1"], []]);
    await run(registry(1).settle(ann, queue, receiptsOf(hands.flat()), accept));
    const rest = await run(receive(1, queue, { jobsPerKey: 10 }));
    expect(rest.map(({ record, deliveryCount }) => `${record.text()} ${deliveryCount}`)).toEqual(["a3 1", "a4 1"]);
  }));

test("a caller over its quota waits for its jobs", () =>
  inNamedWorld(single, async ({ registry, create, send, run, gateway }) => {
    const { clock } = gateway(1).ports;
    const queue = await create(1, "q");
    await send(1, queue, Array(4).fill("x".repeat(1_000)));
    const slow = callerOf({ protocol: "sqs", quota: quotaOf(clock, 1_000) });
    const startMs = clock.monotonicMs();
    for (let count = 0; count < 4; count += 1)
      expect(
        await run(registry(1).receive(slow, queue, { limit: 10, lockMs: 60_000, waitMs: 0, signal })),
      ).toHaveLength(1);
    expect(clock.monotonicMs() - startMs).toBeGreaterThan(3_000);
  }));

test("while a partition is offline, the others are served and failed requests do not pile up", () =>
  inNamedWorld({}, async ({ create, send, receive, run, pass, kill, start, varve, gateway }) => {
    await run(varve.admin.createTopic({ name: "q", partitions: 3, replicationFactor: 1 }));
    const queue = await create(1, "q");
    await send(1, queue, numbered("j", 30), (value) => value);
    kill(3);
    await pass(15_000);
    const values: string[] = [];
    const poll = async (waitMs: number) =>
      values.push(...valuesOf(await run(receive(1, queue, { limit: 2, lockMs: 3_600_000, waitMs }))));
    for (let count = 0; count < 20; count += 1) await poll(100);
    expect(values.length).toBeGreaterThan(10);
    const take = vi.spyOn(gateway(1).node.connected!.raw.jobs, "take");
    await pass(5_000);
    expect(take.mock.calls.length).toBeLessThan(20);
    await start(3);
    while (values.length < 30) await poll(5_000);
    expect(new Set(values).size).toBe(30);
  }));

test.each([1, 2, 3])(
  "when node %i dies, no job is lost or returns after its accept, and keys stay in order",
  (victim) =>
    inNamedWorld({}, async ({ registry, create, send, receive, run, pass, kill }) => {
      const queue = await create(1, "q", specOf("q", ordered, 3));
      const all = numbered("", 300);
      const keyOf = (value: string) => String(Number(value) % 10);
      await send(1, queue, all, keyOf);
      const survivors = [1, 2, 3].filter((node) => node !== victim);
      const accepted = new Set<string>();
      const problems: string[] = [];
      const seen = new Set<string>();
      const work = async (node: number, acker: number) => {
        while (accepted.size < all.length) {
          // A job that a failed request left locked would outlast the scenario.
          const options = { limit: 4, jobsPerKey: 4, lockMs: 3_600_000, waitMs: 2_000 };
          const jobs = await receive(node, queue, options).catch(() => []);
          for (const value of valuesOf(jobs)) {
            if (seen.has(value)) problems.push(`${value} came again`);
            if (Number(value) >= 10 && !seen.has(String(Number(value) - 10))) problems.push(`${value} came early`);
            seen.add(value);
          }
          for (let results: readonly unknown[] = [undefined]; results.some((result) => result !== "done");) {
            results = await registry(acker).settle(ann, queue, receiptsOf(jobs), accept);
            if (results.includes("stale")) throw new Error(`a receipt of ${valuesOf(jobs)} is stale`);
          }
          for (const value of valuesOf(jobs)) accepted.add(value);
        }
      };
      const workers = Promise.all([0, 1, 0, 1].map((at) => work(survivors[at]!, survivors[1 - at]!)));
      while (accepted.size < 100) await pass(5);
      kill(victim);
      await run(workers);
      expect(problems).toEqual([]);
      expect(await run(registry(survivors[0]!).counts(ann, queue, signal))).toEqual({
        ready: 0,
        locked: 0,
        delayed: 0,
      });
    }),
);

test("a raw take waits at all leaders at once, and returns what exceeds its limit", () =>
  inNamedWorld({}, async ({ varve, run, pass, world }) => {
    await run(varve.admin.createTopic({ name: "jobs", partitions: 3 }));
    const take = () => varve.raw.jobs.take("g", "jobs", { limit: 1, waitMs: 60_000, pollMs: 20_000, from: "earliest" });
    for (const partition of [0, 1, 2]) {
      const taken = take();
      await pass(1_050);
      await run(varve.send("jobs", [{ partition, value: "job" }]));
      const sentMs = world.nowMs;
      expect(await run(taken)).toMatchObject([{ location: { partition } }]);
      expect(world.nowMs - sentMs).toBeLessThan(50);
    }
    const taken = take();
    await pass(1_000);
    await run(
      varve.send(
        "jobs",
        [0, 1, 2].map((partition) => ({ partition, value: "together" })),
      ),
    );
    const jobs = [await run(taken), await run(take()), await run(take())];
    expect(jobs.map((some) => some.map(({ location }) => location.deliveryCount))).toEqual([[1], [1], [1]]);
  }));
