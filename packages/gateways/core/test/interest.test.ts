// Interest tables on simulated nodes, joined by links that a test can cut.

import { ClusterError } from "@varve/model";
import { type MemorySource, type StateMemory, sleep } from "@varve/runtime";
import { startCluster } from "@varve/testing";
import { expect, onTestFinished, test } from "vitest";
import { type GatewayPorts, type LinkHandler, type NodeLinks, parseFilter } from "../src/index.ts";
import { InterestTable } from "../src/interest/interest-table.ts";

async function startNodes() {
  const cluster = await startCluster({ clock: "virtual" });
  const { ports } = (await cluster.connect()).raw;
  const handlers = new Map<number, LinkHandler>();
  const tables: InterestTable[] = [];
  const network = { live: [1, 2, 3], hung: new Set<number>(), losesResponses: false };
  onTestFinished(async () => {
    for (const table of tables) table.close();
    await cluster[Symbol.asyncDispose]();
  });
  /** Each node's source in its budget, and the kinds of additions that its budget rejects. */
  const sources = new Map<number, MemorySource>();
  const rejected = new Map<number, string[]>();
  function start(nodeId: number) {
    const links = {
      liveNodes: () => network.live,
      async call(to, _, request, signal) {
        await sleep(ports.clock, network.hung.has(to) || network.hung.has(nodeId) ? 60_000 : 5, signal);
        const response = await handlers.get(to)?.(nodeId, request, signal);
        if (network.losesResponses) throw new ClusterError("NETWORK_EXCEPTION", "lost");
        return response;
      },
      serve(_, handler) {
        handlers.set(nodeId, handler);
        return { [Symbol.dispose]: () => handlers.delete(nodeId) };
      },
    } as NodeLinks;
    const memory = {
      add: (_, source) => void sources.set(nodeId, source),
      gate: () => ({ wouldReject: (kind) => rejected.get(nodeId)?.includes(kind) === true }),
    } as StateMemory;
    const table = new InterestTable(
      { ports: ports as unknown as GatewayPorts, nodeId, links, memory },
      "mqtt",
      parseFilter,
    );
    tables.push(table);
    return table;
  }
  return {
    start,
    network,
    sources,
    rejected,
    run: cluster.run.bind(cluster),
    pass: (ms: number) => cluster.run(cluster.pass(ms)),
  };
}

const countsOf = (table: InterestTable, subject: string) =>
  Object.fromEntries(table.match(subject).map(({ key, nodes }) => [key, Object.fromEntries(nodes)]));

test("every node counts a subscription once it is announced, although one lacks the protocol", async () => {
  const { start, run } = await startNodes();
  const [one, two] = [start(1), start(2)];
  for (const key of ["a/+", "a/+", "a/b", "c"]) one.add(key);
  two.add("a/+");
  await run(Promise.all([one.announced(), two.announced()]));
  expect(countsOf(two, "a/b")).toEqual({ "a/+": { 1: 2, 2: 1 }, "a/b": { 1: 1 } });
  one.remove("a/b");
  await run(one.announced());
  expect([...two.entries()].map(({ key, total }) => [key, total]).sort()).toEqual([
    ["a/+", 3],
    ["c", 1],
  ]);
});

test("a restarted node is ready once it knows the others' subscriptions, and its old ones are gone", async () => {
  const { start, run, pass } = await startNodes();
  const [one, two] = [start(1), start(2), start(3)];
  // More than one update holds.
  for (let at = 0; at < 600; at += 1) one.add(`${"x".repeat(1_000)}/${at}`);
  two.add("old");
  await pass(1_000);
  two.close();
  const restarted = start(2);
  await run(restarted.ready);
  expect(one.get("old")).toBeUndefined();
  expect([...restarted.entries()]).toHaveLength(600);
});

test("a hung node delays one announcement, is forgotten, and catches up when it returns", async () => {
  const { start, run, pass, network } = await startNodes();
  const [one, two] = [start(1), start(2)];
  two.add("theirs");
  await pass(1_000);
  network.hung.add(2);
  one.add("ours");
  await run(one.announced());
  await pass(6_000);
  expect([one.get("theirs"), two.get("ours")]).toEqual([undefined, undefined]);
  network.hung.clear();
  await pass(2_000);
  expect([one.get("theirs")?.total, two.get("ours")?.total]).toEqual([1, 1]);
});

test("lost responses change no count, and a fenced node's subscriptions end", async () => {
  const { start, pass, network } = await startNodes();
  const [one, two] = [start(1), start(2)];
  network.losesResponses = true;
  for (const _ of [1, 2, 3]) {
    one.add("a");
    await pass(700);
  }
  network.losesResponses = false;
  await pass(1_000);
  expect(two.get("a")?.total).toBe(3);
  network.live = [2];
  await pass(600);
  expect(two.get("a")).toBeUndefined();
});

test("a node counts its copy of a peer's subscriptions by their levels, until the peer is fenced", async () => {
  const { start, network, sources, run, pass } = await startNodes();
  const one = start(1);
  start(2);
  one.add("level/".repeat(100));
  await run(one.announced());
  expect(sources.get(1)!.use().heapBytes).toBe(0);
  expect(sources.get(2)!.use().heapBytes).toBeGreaterThan(10_000);
  network.live = [2];
  await pass(1_000);
  expect(sources.get(2)!.use().heapBytes).toBe(0);
});

test("a peer without memory for its copy stops large users first, until it has recovered", async () => {
  const { start, rejected, pass } = await startNodes();
  const one = start(1);
  start(2);
  async function fullPeersWhen(kinds: string[]) {
    rejected.set(2, kinds);
    await pass(1_000);
    return { forLarge: one.fullPeer(false), forSmall: one.fullPeer(true) };
  }
  expect(await fullPeersWhen(["new"])).toEqual({ forLarge: 2, forSmall: undefined });
  expect(await fullPeersWhen(["new", "growth"])).toEqual({ forLarge: 2, forSmall: 2 });
  expect(await fullPeersWhen([])).toEqual({ forLarge: undefined, forSmall: undefined });
});
