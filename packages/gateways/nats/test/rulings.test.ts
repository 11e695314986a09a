// The agreement on views, between arbiters that are linked by function calls.

import type { Gateway } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import { Allowance } from "@varve/runtime";
import { expect, test } from "vitest";
import { Arbiter } from "../src/queue-groups/arbiter.ts";

type Handler = (from: number, request: Uint8Array) => Promise<Uint8Array>;
const payloadBytesMax = 4_194_304;

function setUp() {
  const handlers = new Map<string, Handler>();
  const cluster = { live: [1, 2, 3], unreachable: new Set<number>(), nowMs: 0 };
  const clock = {
    monotonicMs: () => cluster.nowMs,
    // Backoffs pass at once, and no call times out.
    setTimer(delayMs: number, fire: () => void) {
      if (delayMs < 1_000) {
        cluster.nowMs += delayMs;
        queueMicrotask(fire);
      }
      return { cancel() {} };
    },
  };
  const start = (nodeId: number) => {
    const links = {
      liveNodes: () => cluster.live,
      serve: (service: string, handler: Handler) => handlers.set(`${nodeId} ${service}`, handler),
      async call(to: number, service: string, request: Uint8Array) {
        if (cluster.unreachable.has(to)) throw new ClusterError("REQUEST_TIMED_OUT", "unreachable");
        const response = await handlers.get(`${to} ${service}`)!(nodeId, request);
        expect(Math.max(request.length, response.length)).toBeLessThanOrEqual(payloadBytesMax);
        return response;
      },
    };
    const arbiter = new Arbiter(
      {
        nodeId,
        links,
        memory: { add() {}, allowance: (max: number) => new Allowance(max) },
        ports: { clock, logger: { warn() {} } },
      } as unknown as Gateway,
      5_000,
    );
    return async (from: number, to: number, view: string, queues = ["workers"]) =>
      (await arbiter.ask(queues.map((queue) => ({ queue, topicId: "t", partition: 0, from, to, view })))).flat();
  };
  return { cluster, start, one: start(1), two: start(2), three: start(3) };
}

test("what a node has dealt holds after its death, also if it was the first arbiter", async () => {
  const { cluster, one, three } = setUp();
  await one(0, 10, "before");
  cluster.live = [2, 3];
  expect(await three(0, 20, "after")).toEqual([
    { from: 0, view: "before" },
    { from: 10, view: "after" },
  ]);
});

test("an arbiter that was fenced or restarted learns what it has missed", async () => {
  const { cluster, start, one, two } = setUp();
  await one(0, 10, "a");
  cluster.live = [1, 2];
  await one(10, 20, "b");
  cluster.live = [1, 2, 3];
  await one(20, 30, "c");
  await start(1)(30, 40, "d");
  cluster.live = [3];
  expect((await two(0, 40, "late")).map(({ view }) => view)).toEqual(["a", "b", "c", "d"]);
});

test("a node that cannot reach a live arbiter waits, and then deals nothing", async () => {
  const { cluster, three } = setUp();
  cluster.unreachable.add(1);
  expect(await three(0, 10, "own")).toEqual([{ from: 0, view: undefined }]);
  expect(cluster.nowMs).toBeGreaterThanOrEqual(5_000);
});

test("a node that is far behind gets each offset's own view, or none", async () => {
  const { one, three } = setUp();
  const views = Array.from({ length: 2_000 }, (_, at) => `${at}`.padEnd(500, "x"));
  for (const [at, view] of views.entries()) await one(at, at + 1, view);
  const [forgotten, ...known] = await three(0, views.length, "late");
  expect(forgotten).toEqual({ from: 0, view: undefined });
  expect(known).toEqual(views.map((view, from) => ({ from, view })).slice(-known.length));
  expect(known.length).toBeGreaterThan(1_500);
});

test("a view, or a batch of groups, may be larger than a call", async () => {
  const { one, three } = setUp();
  const large = "x".repeat(payloadBytesMax + 1);
  await one(0, 10, large);
  expect((await three(0, 10, "small"))[0]!.view === large).toBe(true);
  const queues = Array.from({ length: 1_100 }, (_, at) => `${at}`.padEnd(4_000, "q"));
  await one(0, 10, "first", queues);
  expect(await three(0, 10, "second", queues)).toEqual(queues.map(() => ({ from: 0, view: "first" })));
});
