// The subject bus against an in-memory cluster in virtual time.

import { ClusterError } from "@varve/model";
import { redriveHeaders } from "@varve/record";
import { untilAborted } from "@varve/runtime";
import { expect, onTestFinished, test, vi } from "vitest";
import { parseFilter } from "../src/index.ts";
import { SubjectTrie } from "../src/subjects/subject-trie.ts";
import { TopicReader } from "../src/subscriptions/topic-reader.ts";
import { ModelSession } from "./bus-model.ts";
import { startBus } from "./bus-rig.ts";
import { numbers } from "./subscription-rig.ts";

test("a subscriber gets matching records from its start, once however many of its filters match", async () => {
  const { bus, cluster, listen, send, settle } = await startBus();
  await send("a/1", ["old"]);
  const { reader, subscription, values } = await listen("a/+");
  await send("a/1", ["one"]);
  reader.add(parseFilter("+/1")!, "", await cluster.run(bus.locate("mqtt", [parseFilter("+/1")!])));
  await send("a/1", ["both"]);
  await send("b/2", ["neither"]);
  await settle();
  reader.remove(subscription);
  await send("a/2", ["removed"]);
  await send("b/1", ["other"]);
  await settle();
  expect(values).toEqual(["one", "both*", "other"]);
});

test("subscribers skip a redriven copy, but not a record to which its headers were forwarded", async () => {
  const { listen, send, settle } = await startBus();
  const live = await listen("r/1");
  const paused = await listen("r/1", { credit: 1 });
  await send("r/1", ["open"]);
  await settle();
  const original = { key: Buffer.from("r/1"), value: Buffer.from("open") };
  const headers = redriveHeaders(original, live.positions[0]!.topicId, "workers");
  await send("r/1", ["open", "forwarded"], { headers });
  await settle();
  paused.grant(10);
  await settle();
  expect(live.values).toEqual(["open", "forwarded"]);
  expect(paused.values).toEqual(["open", "forwarded"]);
});

test("subscribers that pause at different places each get everything in order, also from a cold cache", async () => {
  const { cluster, listen, send, settle } = await startBus({ cacheBytes: 20_000 });
  const credits = [1, 7, 40, 41, 150, 1_000];
  const listeners = [];
  for (const [at, credit] of credits.entries()) listeners.push(await listen(at % 2 === 0 ? "#" : "odd", { credit }));
  for (let from = 0; from < 400; from += 20) await send(from % 40 === 0 ? "even" : "odd", numbers(from, from + 20));
  for (let turn = 0; turn < 40; turn += 1) {
    for (const [at, { grant }] of listeners.entries()) grant(11 + at);
    if (turn === 20) await send("odd", numbers(420, 440));
    await cluster.run(cluster.pass(100));
  }
  await settle();
  const all = [...numbers(0, 400), ...numbers(420, 440)];
  const odd = all.filter((value) => Number(value) % 40 >= 20);
  expect(listeners.map(({ values }) => values)).toEqual([all, odd, all, odd, all, odd]);
});

test("stored sessions resume at their cursors in every partition, and share their reads", async () => {
  const { listen, send, settle, metric, cluster } = await startBus({ partitions: 2 });
  const first = await listen("#", { credit: 3 });
  await send("k", numbers(0, 10), { partition: 1 });
  await settle();
  first.reader.close();
  await send("k", ["other"], { partition: 0 });
  await cluster.run(cluster.pass(70_000));
  const stored = JSON.parse(JSON.stringify({ from: first.reader.cursor(), start: first.start }));
  const readsBefore = metric("catch_up_reads_total");
  const resumed = await Promise.all(Array.from({ length: 50 }, () => listen("#", { stored })));
  expect(resumed[0]!.reader.cursor()).toEqual(stored.from);
  await settle();
  for (const { values } of resumed) expect(values.toSorted()).toEqual([...numbers(3, 10), "other"]);
  expect(metric("catch_up_reads_total") - readsBefore).toBe(2);
  expect(resumed[0]!.reader.cursor()).toMatchObject([{ offsets: [1, 10] }]);
});

test("a paused subscriber's cursor passes records that it does not match", async () => {
  const { listen, send, settle } = await startBus();
  const { reader } = await listen("mine");
  reader.pause();
  await send("theirs", numbers(0, 5));
  await send("mine", ["waits"]);
  await send("theirs", numbers(0, 5));
  await settle();
  expect(reader.cursor()).toMatchObject([{ offsets: [5] }]);
});

test("a session learns which offsets were deleted before it read them", async () => {
  const { listen, send, settle, cluster, varve, bus, losses } = await startBus();
  const { values, skipped, positions, grant } = await listen("#", { credit: 1 });
  const standIn = await listen("#", { credit: 1, isStandIn: true });
  await send("k", numbers(0, 6));
  await cluster.run(varve.admin.deleteRecords("mqtt", [{ partition: 0, before: 4 }]));
  await cluster.run(cluster.pass(15_000));
  standIn.grant(10);
  await settle();
  expect([standIn.skipped, losses]).toEqual([[1, 4], []]);
  grant(10);
  await settle();
  expect({ values, skipped }).toEqual({ values: ["0", "4", "5"], skipped: [1, 4] });
  expect(losses).toMatchObject([{ protocol: "mqtt", user: "ann", clientId: "sensor", partition: 0, from: 1, next: 4 }]);
  const again = await cluster.run(Promise.all(positions.map((position) => bus.read("mqtt", position))));
  expect(again.map((message) => message?.record.text())).toEqual([undefined, "4", "5"]);
});

test("subscribers follow new partitions, and a topic that is created again", async () => {
  const { listen, send, settle, change, create, varve } = await startBus();
  const { values } = await listen("#");
  await send("k", numbers(0, 3));
  await change(varve.admin.createPartitions("mqtt", 2));
  await send("k", ["new partition"], { partition: 1 });
  await settle();
  await change(varve.admin.deleteTopic("mqtt"));
  await settle();
  await create("mqtt");
  await send("k", ["new topic"], { partition: 0 });
  await settle();
  expect(values).toEqual(["0", "1", "2", "new partition", "new topic"]);
});

test("subscribers that are behind read the old partitions before added ones, also across restores", async () => {
  const { listen, send, settle, change, varve, cluster } = await startBus();
  const paused = await listen("#", { credit: 1 });
  let stored = { from: paused.start, start: paused.start };
  await send("k", numbers(0, 10));
  // The subject moves each time the count doubles.
  for (const count of [2, 4]) {
    await change(varve.admin.createPartitions("mqtt", count));
    await send("k", numbers(5 * count, 10 * count), { partition: count - 1 });
    await settle();
  }
  const restored: string[] = [];
  for (let turn = 0; turn < 6; turn += 1) {
    const { reader, values } = await listen("#", { stored, credit: 7 });
    paused.grant(7);
    await cluster.run(cluster.pass(500));
    reader.close();
    stored = { ...stored, from: reader.cursor() };
    restored.push(...values);
  }
  expect([paused.values, restored]).toEqual([numbers(0, 40), numbers(0, 40)]);
});

test("a routed topic delivers only the subjects that are routed to it, translated", async () => {
  const { listen, send, settle, create } = await startBus({ routes: ["plant/#=plant"] });
  await create("plant");
  await create("nats");
  const { subjects } = await listen("#", { protocol: "nats" });
  await send("plant/v1.2", ["x"], {}, "plant");
  await send("admin/reboot", ["x"], {}, "plant");
  await settle();
  await send(null, ["x"], {}, "nats");
  await settle();
  expect(subjects).toEqual(["plant.v1/2", "nats"]);
});

test("expired and forbidden records are left out, and a quota only delays", async () => {
  const { listen, send, settle } = await startBus();
  let delayMs = 500;
  const { values } = await listen("#", { keyPrefix: "ann/", delayMs: () => delayMs });
  await send("bob/1", ["forbidden"]);
  await send("ann/1", ["expired"], { headers: { "varve.expires.at": "1" } });
  await send("ann/1", ["kept"], { headers: { "varve.expires.at": "soon" } });
  await settle();
  expect(values).toEqual([]);
  delayMs = 0;
  await settle();
  expect(values).toEqual(["kept"]);
});

test("dispatched resolves after the record was delivered", async () => {
  const { bus, cluster, listen, send } = await startBus();
  const { values, start } = await listen("#");
  const dispatching = bus.dispatched({ topic: "mqtt", topicId: start[0]!.topicId, partition: 0, offset: 1 })!;
  const seen = dispatching.then(() => [...values]);
  await send("k", ["0"]);
  await send("k", ["1"]);
  expect(await cluster.run(seen)).toEqual(["0", "1"]);
});

/** Replaces the reads that start in partition 0 before offset `before`. */
function breakReads(before: number, fail: (signal: AbortSignal) => Promise<never>) {
  const { read } = TopicReader.prototype;
  const spy = vi.spyOn(TopicReader.prototype, "read").mockImplementation(async function* (this: TopicReader, ...args) {
    if ((args[0].get(0) ?? before) < before) await fail(args[1]);
    yield* read.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
  return spy;
}

const hang = (signal: AbortSignal) => untilAborted(new Promise<never>(() => {}), signal);

test("a catch-up read that keeps failing is logged, and delays only its own subscriber", async () => {
  const { listen, send, settle, cluster, warnings } = await startBus();
  await send("k", ["old"]);
  const live = await listen("#");
  const broken = breakReads(1, () => Promise.reject(new ClusterError("INVALID_REQUEST", "unreadable")));
  const { values } = await listen("#", { stored: { from: [], start: [] } });
  for (const value of numbers(0, 5)) {
    await send("k", [value]);
    await cluster.run(cluster.pass(50));
    expect(live.values.at(-1)).toBe(value);
  }
  expect(warnings).toEqual(["cannot read offset 0 of partition 0: unreadable"]);
  broken.mockRestore();
  await settle();
  expect(values).toEqual(["old", ...numbers(0, 5)]);
});

test("sessions that wait for an unavailable partition do not hold up the reads of another", async () => {
  const { listen, send, settle, cluster, warnings, metric } = await startBus({ partitions: 2 });
  await send("k", numbers(0, 200), { partition: 0 });
  await send("k", ["other"], { partition: 1 });
  const { topicId } = (await listen("#")).start[0]!;
  const restore = (offsets: number[]) => listen("#", { stored: { from: [{ topicId, offsets }], start: [] } });
  const broken = breakReads(200, hang);
  const waiting = await Promise.all(numbers(0, 200).map((_, at) => restore([199 - at, 1])));
  await settle();
  const other = await restore([200, 0]);
  await cluster.run(cluster.pass(100));
  expect(other.values).toEqual(["other"]);
  await cluster.run(cluster.pass(12_000));
  expect(warnings).toEqual(["cannot read offset 0 of partition 0: the partition is unavailable"]);
  broken.mockRestore();
  const readsBefore = metric("catch_up_reads_total");
  await cluster.run(cluster.pass(3_000));
  expect(waiting.map(({ values }) => values)).toEqual(waiting.map((_, at) => numbers(199 - at, 200)));
  expect(metric("catch_up_reads_total") - readsBefore).toBeLessThan(10);
});

test("sessions that resume one after another share a few passes over the log", async () => {
  const { listen, send, cluster } = await startBus();
  await listen("other");
  await send("noise", numbers(0, 5_000));
  await send("k", ["queued"]);
  await cluster.run(cluster.pass(1_000));
  const matching = vi.spyOn(SubjectTrie.prototype, "match");
  onTestFinished(() => matching.mockRestore());
  const sessions = [];
  for (let count = 0; count < 50; count += 1) {
    sessions.push(await listen("k", { stored: { from: [], start: [] } }));
    await cluster.run(cluster.pass(4));
    if (count === 0) expect(sessions[0]!.values).toEqual(["queued"]);
  }
  const left = sessions.pop()!;
  expect(left.reader.lag()).toBe(5_001);
  left.reader.close();
  await send("k", ["live"]);
  await cluster.run(cluster.pass(1_000));
  expect(sessions.map(({ values }) => values)).toEqual(sessions.map(() => ["queued", "live"]));
  expect([left.values, sessions[0]!.reader.lag()]).toEqual([[], 0]);
  expect(matching.mock.calls.length / 5_000).toBeLessThan(5);
});

test("locate and read end with their signal while the cluster does not respond", async () => {
  const { bus, listen, send, cluster } = await startBus();
  await send("k", ["old"]);
  const { topicId } = (await listen("#")).start[0]!;
  breakReads(1, hang);
  const lookups = vi.spyOn(TopicReader.prototype, "ends").mockImplementation((_, signal) => hang(signal));
  onTestFinished(() => lookups.mockRestore());
  const abort = new AbortController();
  const calls = Promise.allSettled([
    bus.locate("mqtt", [parseFilter("#")!], abort.signal),
    bus.read("mqtt", { topic: "mqtt", topicId, partition: 0, offset: 0 }, abort.signal),
  ]);
  await cluster.run(cluster.pass(100));
  abort.abort("left");
  expect(await calls).toMatchObject([{ reason: "left" }, { reason: "left" }]);
});

test("a subscriber with many filters that pauses at each message does not index them each time", async () => {
  const { listen, send, cluster } = await startBus();
  const { reader, start, values, grant } = await listen("k", { credit: 1 });
  for (const name of numbers(0, 500)) reader.add(parseFilter(`other/${name}`)!, name, start);
  await send("k", numbers(0, 20));
  const adding = vi.spyOn(SubjectTrie.prototype, "add");
  onTestFinished(() => adding.mockRestore());
  for (let turn = 0; turn < 20; turn += 1) {
    await cluster.run(cluster.pass(20));
    grant(1);
  }
  expect(values).toEqual(numbers(0, 20));
  expect(adding).toHaveBeenCalledTimes(501);
});

test.each([
  ["cursor", 9, 0],
  ["subscription", 0, 9],
])("a stored %s beyond the end of a truncated log hides no new record", async (_, from, start) => {
  const { listen, send, settle } = await startBus();
  const { topicId } = (await listen("#")).start[0]!;
  const stored = { from: [{ topicId, offsets: [from] }], start: [{ topicId, offsets: [start] }] };
  const { values, reader } = await listen("#", { stored });
  reader.add(parseFilter("older")!, "", []);
  await settle();
  await send("k", ["new"]);
  await settle();
  expect(values).toEqual(["new"]);
});

test.each([1, 2])("random pauses, subscriptions and restores agree with a model (seed %i)", async (seed) => {
  const { bus, cluster, listen, send } = await startBus({
    partitions: 3,
    cacheBytes: seed % 2 === 0 ? 8_000 : undefined,
  });
  let state = seed;
  const below = (bound: number) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % bound;
  };
  const pick = <Item>(items: readonly Item[]) => items[below(items.length)]!;
  const keys = ["a", "a/1", "a/2", "b/1", "b/2/x"];
  const filters = ["#", "a/#", "+/1", "a/2", "b/+/x", `${"+/".repeat(70)}#`].map((text) => parseFilter(text)!);
  /** Keys, by partition and offset. */
  const logs: string[][] = [[], [], []];
  const sessions = Array.from({ length: 8 }, () => new ModelSession(bus, logs));
  await listen("#");

  for (let step = 0; step < 300; step += 1) {
    const session = pick(sessions);
    const action = below(12);
    if (action < 3) {
      const [key, partition, count] = [pick(keys), below(3), 1 + below(12)];
      logs[partition]!.push(...numbers(0, count).map(() => key));
      await send(key, numbers(0, count), { partition });
    } else if (action < 5) {
      const filter = pick(filters);
      session.add(filter, await cluster.run(bus.locate("mqtt", [filter])));
    } else if (action === 5) session.remove(below(4));
    else if (action === 6) session.grant(0);
    else if (action === 7) session.restore();
    else if (action < 11) session.grant(1 + below(pick([3, 40])));
    else await cluster.run(cluster.pass(pick([0, 1, 5, 50, 11_000])));
    expect(sessions.flatMap((each) => each.problems())).toEqual([]);
  }
  for (const session of sessions) session.grant(Number.POSITIVE_INFINITY);
  await cluster.run(cluster.pass(3_000));
  for (const session of sessions) expect(session.problems(logs.map(({ length }) => length))).toEqual([]);
  expect(sessions.reduce((sum, { deliveries }) => sum + deliveries, 0)).toBeGreaterThan(300);
});
