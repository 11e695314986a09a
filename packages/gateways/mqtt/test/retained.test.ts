// Retained messages on an in-memory catalog and a virtual clock.

import { matchesFilter } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import { Allowance, sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { parseTopicFilter } from "../src/codec/index.ts";
import { ReadLimiter, readsMax } from "../src/retained/read-limiter.ts";
import { PageBudget, RetainedScan } from "../src/retained/scan.ts";
import { skipAfter } from "../src/retained/seek.ts";
import { signal, withRig } from "./retained-rig.ts";

test(
  "a retained message keeps its properties until it is replaced, deleted or expired",
  withRig(async (rig) => {
    const client = rig.connect();
    const kept = { qos: 2, publisher: "c", properties: { contentType: "x", userProperties: [["k", "v"]] } };
    await client.publish("a", "old");
    await client.publish("a", "new", kept);
    await client.publish("b", "1");
    await client.publish("b", "");
    await client.publish("c", "1", { expiresAtMs: rig.clock.wallMs() + 1_000 });
    expect(await client.topics("#")).toEqual(["a", "c"]);
    await sleep(rig.clock, 1_000);
    expect(await client.messages("#")).toMatchObject([{ ...kept, payload: new TextEncoder().encode("new") }]);
    expect(rig.records).toEqual(["a=old", "a=new", "b=1", "b=", "c=1"]);
  }),
);

test(
  "records and outcomes keep a connection's order, and a rejected message writes nothing",
  withRig(async (rig) => {
    const client = rig.connect("ada", "own/");
    const outcomes = await Promise.all([
      client.publish("own/0", "live", { retain: false }),
      client.publish("other", "x"),
      client.publish("own/state", "offline"),
      client.publish("own/1", "live", { retain: false }),
      client.publish("own/large", "x".repeat(100_000)),
      client.publish("own/state", "online", { qos: 0 }),
    ]);
    expect(outcomes).toEqual(["ok", "TOPIC_AUTHORIZATION_FAILED", "ok", "ok", "MESSAGE_TOO_LARGE", "ok"]);
    expect(client.settled).toEqual(["own/0", "other", "own/state", "own/1", "own/large", "own/state"]);
    expect(rig.records).toEqual(["own/0=live", "own/state=offline", "own/1=live", "own/state=online"]);
    expect(await rig.connect().messages("#")).toMatchObject([{ topic: "own/state", qos: 0 }]);
    expect(client.holds).toBe(0);
  }),
);

test(
  "a retained message keeps the ACLs of its topic when routes change, and ends with that topic",
  withRig(async (rig) => {
    const [ada, bob] = [rig.connect(), rig.connect("bob")];
    await ada.publish("public", "1");
    rig.routedTo = "secret";
    await ada.publish("private", "1");
    expect([await ada.topics("#"), await bob.topics("#")]).toEqual([["private", "public"], ["public"]]);
    rig.routedTo = "mqtt";
    expect(await bob.topics("#")).toEqual(["public"]);

    rig.topicIds.mqtt = "m2";
    expect(await ada.topics("#")).toEqual([]);
    rig.restart();
    await rig.connect().publish("new", "1");
    const keys = () => [...rig.entries.keys()].filter((key) => key >= "a");
    await sleep(rig.clock, 60_000);
    expect(keys()).toEqual(["public", "private", "new"]);
    await sleep(rig.clock, 300_000);
    expect(keys()).toEqual(["private", "new"]);
  }),
);

test(
  "the produce quota holds back a retained copy, and is charged once",
  withRig(async (rig) => {
    const client = rig.connect();
    rig.allowance = 1;
    const message = { topic: "once", payload: Buffer.from("1"), qos: 2, retain: true, properties: {} };
    const outcomes = Promise.all([
      client.publish("a", "x".repeat(1_000)),
      client.publish("b", "1"),
      client.publish("c", "1", { retain: false }),
      rig.store.retain(client.caller, message, signal, async () => undefined),
    ]);
    await sleep(rig.clock, 1_000);
    expect([await client.topics("#"), rig.records.length, client.holds]).toEqual([["a"], 1, 1]);
    expect(rig.allowance).toBeGreaterThan(-1_100);
    rig.allowance = 1_000;
    expect(await outcomes).toEqual(["ok", "ok", "ok", undefined]);
    expect([await client.topics("#"), client.settled, client.holds]).toEqual([["a", "b", "once"], ["a", "b", "c"], 0]);
  }),
);

test(
  "a subscription gets the value from before its SUBACK, and the next one the newer value",
  withRig(async (rig) => {
    const client = rig.connect();
    const queries = [parseTopicFilter("a")];
    const read = async () => {
      const [match] = await Array.fromAsync(rig.store.matching(client.caller, queries, signal));
      return String(Buffer.from(match.deliverable.message.payload));
    };
    await client.publish("a", "old");
    await rig.store.prepare(client.caller, queries, signal);
    await client.publish("a", "new");
    expect([await read(), await read()]).toEqual(["old", "new"]);
  }),
);

test(
  "no record is written while the retained copy cannot be stored",
  withRig(async (rig) => {
    const client = rig.connect();
    rig.failure = new ClusterError("COORDINATOR_NOT_AVAILABLE", "no leader");
    const outcomes = await Promise.all([client.publish("a", "1"), client.publish("b", "1", { retain: false })]);
    expect(outcomes).toEqual(["COORDINATOR_NOT_AVAILABLE", "COORDINATOR_NOT_AVAILABLE"]);
    await expect(client.topics("a", "b")).rejects.toThrow("no leader");
    rig.failure = undefined;
    expect(await client.publish("a", "2")).toBe("ok");
    expect(rig.records).toEqual(["a=2"]);
  }),
);

test(
  "a message from before the node was fenced does not replace a newer one",
  withRig(async (rig) => {
    const client = rig.connect();
    const delayed = client.publish("a", "offline");
    rig.catalog.owner = { nodeId: 1, epoch: 2 };
    expect(await delayed).toBe("COORDINATOR_NOT_AVAILABLE");
    expect(await client.publish("b", "1")).toBe("ok");
    expect(await client.topics("#")).toEqual(["b"]);
    // The shard rejects a write whose owner it knows to be fenced.
    expect(rig.entries.get("\x001").owner).toMatchObject({ epoch: 2 });
  }),
);

test(
  "a message waits for a matching subscription that is starting, but only for a second",
  withRig(async (rig) => {
    const live = { retain: false };
    const started = rig.store.subscribing([parseTopicFilter("a/+").filter]);
    const client = rig.connect();
    const waiting = Promise.all([client.publish("a/1", "", live), client.publish("b", "", live)]);
    await rig.connect().publish("c", "", live);
    expect(rig.records).toEqual(["c="]);
    started();
    await waiting;
    expect(rig.records).toEqual(["c=", "a/1=", "b="]);

    rig.store.subscribing([parseTopicFilter("#").filter]);
    expect(await client.publish("d", "", live)).toBe("ok");
  }),
);

test(
  "writes are batched, and a filter reads only the branches that it can match",
  withRig(async (rig) => {
    const client = rig.connect();
    const topics = Array.from({ length: 12_000 }, (_, at) => `site/${at % 3}/device${at}/state`);
    const stored = Promise.all(topics.map((topic) => client.publish(topic, "on")));
    expect(client.holds).toBe(1);
    await stored;
    expect([rig.calls.write, client.holds]).toEqual([13, 0]);

    expect(await client.topics("site/+/device7000/#")).toEqual(["site/1/device7000/state"]);
    // A page to find each site, one for the device in it, and one past the last site.
    expect(rig.calls.read).toBe(7);
    expect(await client.topics("#")).toEqual(topics.toSorted());
    expect(await rig.connect("bob", "site/2/device11/").topics("site/2/#")).toEqual(["site/2/device11/state"]);

    const startMs = rig.clock.monotonicMs();
    expect(await client.topics(...topics.slice(0, 500))).toEqual(topics.slice(0, 500));
    expect(rig.clock.monotonicMs() - startMs).toBeLessThan(250);
  }),
);

test(
  "a user whose name is not an MQTT string can retain messages",
  withRig(async (rig) => {
    expect(await rig.connect("a\tb").publish("a", "1")).toBe("ok");
    rig.restart();
    expect(await rig.connect().publish("b", "1")).toBe("ok");
  }),
);

test(
  "a failure is certain only if it leaves no retained copy",
  withRig(async (rig) => {
    const client = rig.connect("ada", "own/");
    await client.publish("denied", "1");
    rig.recordFailure = Object.assign(new ClusterError("NOT_ENOUGH_REPLICAS", "the ISR is 1"), { isUnknown: false });
    await Promise.all([client.publish("own/live", "1", { retain: false }), client.publish("own/blocked", "1")]);
    await client.publish("own/rejected", "1");
    expect(await client.topics("#")).toEqual(["own/blocked", "own/rejected"]);
    rig.failure = new ClusterError("REQUEST_TIMED_OUT", "no response");
    await client.publish("own/late", "1");
    expect(client.unknown).toEqual(["own/blocked", "own/rejected", "own/late"]);
  }),
);

test(
  "a retained copy changes exactly if the topic takes its record",
  withRig(async (rig) => {
    const client = rig.connect();
    expect(await client.publish("a", "x".repeat(99_700))).toBe("ok");
    const properties = { contentType: "x".repeat(60_000), responseTopic: "x".repeat(60_000) };
    expect(await client.publish("a", "", { properties })).toBe("MESSAGE_TOO_LARGE");
    expect(await client.topics("a")).toEqual(["a"]);
  }),
);

test(
  "one user's reads delay another's by one turn, and an outage fails all that wait",
  withRig(async (rig) => {
    const storm = () => Array.from({ length: 20 * readsMax }, () => rig.connect().topics("+/alarm"));
    const reads = storm();
    await rig.connect("bob").topics("a");
    expect(rig.calls.read).toBeLessThanOrEqual(3 * readsMax);
    await Promise.all(reads);

    rig.calls.read = 0;
    rig.failure = new ClusterError("COORDINATOR_NOT_AVAILABLE", "no leader");
    const outcomes = await Promise.allSettled(storm());
    expect(new Set(outcomes.map(({ reason }) => reason))).toEqual(new Set([rig.failure]));
    expect(rig.calls.read).toBe(readsMax);
  }),
);

test(
  "a read that is abandoned while it waits ends at once, and takes no turn",
  withRig(async (rig) => {
    const reads = new ReadLimiter(rig.catalog).of("ada");
    const fill = (within) => Array.from({ length: readsMax }, () => reads.get(undefined, "a", within));
    const closed = new AbortController();
    const [running, abandoned] = [fill(signal), fill(closed.signal)];
    const startMs = rig.clock.monotonicMs();
    closed.abort(new Error("closed"));
    await Promise.all(abandoned.map((read) => expect(read).rejects.toThrow("closed")));
    expect(rig.clock.monotonicMs() - startMs).toBeLessThan(5);
    await Promise.all(running);
    const later = fill(signal);
    expect(rig.calls.read).toBe(2 * readsMax);
    await Promise.all(later);
  }),
);

test(
  "a message waits for every earlier subscription with the same filter",
  withRig(async (rig) => {
    const [first, second] = [1, 2].map(() => rig.store.subscribing([parseTopicFilter("#").filter]));
    const published = rig.connect().publish("a", "", { retain: false });
    second();
    await sleep(rig.clock, 10);
    expect(rig.records).toEqual([]);
    first();
    expect(await published).toBe("ok");
  }),
);

test(
  "a client that subscribes in a loop takes a small share of a publisher's time",
  withRig(async (rig) => {
    const client = rig.connect();
    let waitedMs = 0;
    for (let count = 0; count < 100; count += 1) {
      const started = rig.store.subscribing([parseTopicFilter("#").filter]);
      const startMs = rig.clock.monotonicMs();
      const published = client.publish("a", "", { retain: false });
      const timed = published.then(() => (waitedMs += rig.clock.monotonicMs() - startMs));
      await sleep(rig.clock, 200).then(started);
      await timed;
    }
    // Of 20 seconds.
    expect(waitedMs).toBeGreaterThan(2_000);
    expect(waitedMs).toBeLessThan(3_000);
  }),
);

test("a skip passes no topic that matches", () => {
  const extend = (paths, levels) => paths.flatMap((path) => levels.map((level) => `${path}/${level}`));
  const pathsOf = (levels) => [...levels, ...extend(levels, levels), ...extend(extend(levels, levels), levels)];
  const topics = pathsOf(["", "a", "a-", "a0", "b", "\xff"]).sort();
  const missed = [];
  for (const text of pathsOf(["", "a", "a-", "+", "#"])) {
    const filter = parseTopicFilter(text)?.filter;
    if (filter === undefined) continue;
    const matches = topics.filter((topic) => matchesFilter(filter, topic, "/"));
    for (const topic of topics) {
      const after = skipAfter(filter, topic);
      if (after < topic || matches.some((match) => match > topic && match <= after)) missed.push({ text, topic });
    }
  }
  expect(missed).toEqual([]);
});

test(
  "a scan whose page was dropped for another's goes on where it was",
  withRig(async (rig) => {
    const client = rig.connect();
    await Promise.all(["a", "b", "c"].map((topic) => client.publish(topic, "x")));
    const budget = new PageBudget(new Allowance(1));
    const scans = [0, 1].map(() => new RetainedScan(rig.catalog, budget, parseTopicFilter("#").filter));
    const keys = [[], []];
    for (let turn = 0; turn < 6; turn += 1) {
      await scans[turn % 2].load(signal);
      keys[turn % 2].push(scans[turn % 2].take().key);
    }
    expect(keys.map((taken) => taken.join())).toEqual(["a,b,c", "a,b,c"]);
    expect(rig.calls.read).toBe(6);
    expect(scans.map(({ isDone }) => isDone)).toEqual([true, true]);
  }),
);

test(
  "a user at the limit can replace and delete messages, and leaves capacity for others",
  withRig(
    async (rig) => {
      const fill = (client, name) => Promise.all([1, 2, 3, 4, 5, 6, 7, 8].map((at) => client.publish(name + at, "x")));
      expect(await fill(rig.connect(), "a")).toEqual(Array(8).fill("ok"));
      rig.restart();
      const [ada, bob] = [rig.connect(), rig.connect("bob")];
      expect(await ada.publish("more", "x")).toBe("POLICY_VIOLATION");
      expect((await fill(bob, "b")).filter((outcome) => outcome === "ok")).toHaveLength(2);
      expect(await rig.connect("eve").publish("e", "x")).toBe("ok");
      expect(await ada.publish("a1", "y")).toBe("ok");
      expect(await ada.publish("a1", "y".repeat(2_000))).toBe("POLICY_VIOLATION");
      for (const at of [1, 2, 3, 4]) expect(await ada.publish(`a${at}`, "")).toBe("ok");
      expect(await ada.publish("more", "x")).toBe("ok");
    },
    { messagesMax: 8, bytesMax: 1_000 },
  ),
);
